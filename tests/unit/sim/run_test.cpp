// Random runs of whole clusters. `paxledger sim --seeds` runs many.
#include "sim/plan/run.hpp"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <string_view>

#include "sim/plan/plan_json.hpp"

namespace paxledger::sim {
namespace {

TEST(SimulatedRun, GivesEqualRunsForEqualSeeds) {
  for (const std::uint64_t seed : {3u, 8u, 21u}) {
    EXPECT_EQ(sim::run(Plan::draw(seed)).result.trace_hash,
              sim::run(Plan::draw(seed)).result.trace_hash);
  }
}

TEST(SimulatedRun, DoesTheSameWhetherItIsWatchedOrNot) {
  std::size_t events = 0;
  const auto watched = sim::run(Plan::draw(5), [&events](const Event&) { ++events; });
  EXPECT_EQ(watched.result.trace_hash, sim::run(Plan::draw(5)).result.trace_hash);
  EXPECT_GT(events, 100u);
}

TEST(SimulatedRun, MakesProgressAtEachOfSomeDistantNodes) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    Plan plan{.seed = seed, .profile = Profile::usual()};
    plan.profile.safety_phase = std::chrono::milliseconds(1);
    plan.profile.options.limits.window_slots = 1;
    plan.profile.work.distance = true;
    EXPECT_EQ(sim::run(plan).result.failure, "") << "seed " << seed;
  }
}

TEST(SimulatedRun, SoonReachesEveryKindOfBackgroundWork) {
  std::set<std::string_view> missing{"hash",    "snapshot", "prune", "install",
                                     "rebuild", "rotten",   "verify"};
  for (std::uint64_t seed = 1; seed <= 60 && !missing.empty(); ++seed) {
    const Plan plan = Plan::draw(seed);
    if (!plan.profile.options.disk.prunes() && !plan.profile.faults.rot) continue;
    (void)sim::run(plan, [&](const Event& event) { missing.erase(event.name); });
  }
  EXPECT_EQ(missing, std::set<std::string_view>());
}

std::string clock_jump(const std::string& amount) {
  return R"({"at_ns": 300000000, "kind": "clock_jump", "node": 1, "amount": )" + amount + "}";
}

TEST(SimulatedRun, RefusesAnAmountThatWouldOverflow) {
  for (const std::string amount : {"9223372036854775808", "-9223372036854775808"}) {
    EXPECT_EQ(parse_fault(clock_jump(amount), 3).error().message,
              "fault.amount: expected a whole number between -2^63 and 2^63, found " + amount);
  }
}

TEST(SimulatedRun, SurvivesTheLargestJumpsOfAClock) {
  for (const std::string amount : {"9223372036854775807", "-9223372036854775807"}) {
    const std::string script = clock_jump(amount) + "," + clock_jump(amount);
    const auto plan =
        parse_plan(R"({"seed": 3, "random_faults": false, "safety_phase_ms": 1000, "script": [)" +
                   script + "]}");
    ASSERT_TRUE(plan.ok()) << plan.error().message;
    EXPECT_EQ(sim::run(*plan).result.failure, "") << amount;
  }
}

}  // namespace
}  // namespace paxledger::sim
