// The real client in simulated runs. tests/planted shows that the rules of these runs can fail.
#include "sim/programs/programs.hpp"

#include <gtest/gtest.h>

#include "sim/plan/plan_json.hpp"
#include "sim/run/simulation.hpp"

namespace paxledger::sim {
namespace {

Plan plan_with_programs(std::uint64_t seed) {
  Plan plan = Plan::draw(seed);
  plan.profile.use_programs(3);
  return plan;
}

// A run in which every call failed would pass most rules.
TEST(SimulatedPrograms, SendEveryCommandAndCompleteEveryOperation) {
  std::set<kv::CommandKind> commands;
  std::set<std::string> missing{"write",       "get",        "transaction",   "watched change",
                                "lease",       "lock",       "guarded write", "publish",
                                "acknowledge", "fail a job", "keep a job",    "inbox",
                                "old scan",    "old get",    "history",       "undo",
                                "quiet watch", "stream",     "large message"};
  std::uint64_t disk_reads = 0;
  std::uint64_t moves = 0;
  std::uint64_t pulses = 0;
  // Some operations are rare, such as keeping a job through an outage.
  const auto is_short = [&] { return !missing.empty() || moves <= 40; };
  for (std::uint64_t seed = 1; seed <= 80 || (is_short() && seed <= 500); ++seed) {
    Simulation simulation(plan_with_programs(seed));
    simulation.run_until(simulation.plan().profile.safety_phase);
    ASSERT_EQ(simulation.finish().failure, "") << "seed " << seed;
    commands.insert(simulation.mirror_commands().begin(), simulation.mirror_commands().end());
    const Programs& programs = *simulation.programs();
    for (const auto& [name, count] : programs.observations().successes) missing.erase(name);
    moves += programs.moves();
    for (const NodeServer& server : programs.servers()) {
      commands.insert(server.commands().begin(), server.commands().end());
      disk_reads += server.disk_reads();
      pulses += server.pulses();
    }
  }

  using enum kv::CommandKind;
  // Only leaders propose these.
  commands.insert({change_members, begin_checkpoint, checkpoint, raise_version, expire_leases,
                   raise_ids, limit_results, tend_topic, carry, drop_finished, convert_topic,
                   limit_failures});
  // Only programs of 0.6.0 and a restore send these. messages_test.cpp shows that runs have them.
  commands.insert({publish, take_keys, restore_messages});
  // kv::Put has two kinds.
  EXPECT_EQ(commands.size(), std::variant_size_v<kv::Operation> + 1);
  EXPECT_EQ(missing, std::set<std::string>());
  EXPECT_GT(disk_reads, 0U);
  EXPECT_GT(moves, 40U);
  EXPECT_GT(pulses, 40U);
}

TEST(SimulatedPrograms, CompleteEveryOperationOfTheBus) {
  std::set<std::string> missing{"replay", "purge news", "subscriber",    "store a place",
                                "rewind", "reply",      "failed request"};
  for (std::uint64_t seed = 1; seed <= 10 || (!missing.empty() && seed <= 100); ++seed) {
    Plan plan = Plan::draw(seed);
    plan.profile.use_bus();
    Simulation simulation(plan);
    simulation.run_until(plan.profile.safety_phase);
    ASSERT_EQ(simulation.finish().failure, "") << "seed " << seed;
    for (const auto& [name, count] : simulation.programs()->observations().successes) {
      missing.erase(name);
    }
  }
  EXPECT_EQ(missing, std::set<std::string>());
}

TEST(SimulatedPrograms, GiveTheSameTraceAgainFromTheStoredPlan) {
  const auto trace_of = [](const Plan& plan) {
    std::vector<std::string> trace;
    std::ignore = sim::run(plan, [&trace](const Event& event) { trace.push_back(to_json(event)); });
    return trace;
  };
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    Plan plan = plan_with_programs(seed);
    if (seed == 1) plan.profile.use_bus();
    EXPECT_TRUE(trace_of(plan) == trace_of(*parse_plan(to_json(plan)))) << "seed " << seed;
  }
}

TEST(SimulatedPrograms, AreOffInAPlanThatDoesNotNameThem) {
  EXPECT_EQ(Simulation(*parse_plan(R"({"seed": 1})")).programs(), nullptr);
}

}  // namespace
}  // namespace paxledger::sim
