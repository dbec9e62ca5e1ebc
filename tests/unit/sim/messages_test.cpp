// Runs in which no message is ever carried, dropped or converted would pass all rules for messages.
// tests/planted shows that those rules can fail.
#include <gtest/gtest.h>

#include "sim/run/simulation.hpp"

namespace paxledger::sim {
namespace {

TEST(SimulatedMessages, MeetEveryFateInTheFirstSeeds) {
  std::set<std::string_view> missing{
      "carried",      "converted", "restored", "large",  "in ranges", "late", "finished",
      "acknowledged", "count",     "age",      "purged", "deleted",   "part", "outlives a pruning"};
  for (std::uint64_t seed = 1; seed <= 200 && !missing.empty(); ++seed) {
    const Plan plan = Plan::draw(seed);
    if (plan.profile.work.topic_commands == 0) continue;
    Simulation simulation(plan);
    simulation.run_until(plan.profile.safety_phase);
    ASSERT_EQ(simulation.finish().failure, "") << "seed " << seed;

    const MessageList& messages = simulation.world().history().messages();
    const MessageList::Counts& counts = messages.counts();
    const bool has_pruned_origin =

        std::ranges::any_of(messages.all(), [&](const auto& each) {
          return messages.keeps(each.first) &&
                 each.second.published < simulation.world().disk(NodeId(1)).first_block();
        });
    const std::map<std::string_view, std::uint64_t> seen{
        {"carried", counts.carried},
        {"converted", counts.converted},
        {"restored", simulation.restored_messages()},
        {"large", counts.large},
        {"in ranges", counts.in_ranges},
        {"late", counts.settled_late},
        {"outlives a pruning", has_pruned_origin ? 1 : 0}};
    std::erase_if(missing, [&](std::string_view fate) {
      return (seen.contains(fate) ? seen.at(fate) : messages.dropped(fate)) > 0;
    });
  }
  EXPECT_EQ(missing, std::set<std::string_view>());
}

}  // namespace
}  // namespace paxledger::sim
