// Small cases of failing runs.
#include "sim/plan/minimize.hpp"

#include <gtest/gtest.h>

#include <chrono>

#include "sim/plan/plan_json.hpp"

namespace paxledger::sim {
namespace {

TEST(Minimize, MakesCasesThatFailWhenTheyAreReadAgain) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    Plan plan = Plan::draw(seed);
    // More than a cluster can survive, among all the faults of the seed.
    for (std::uint32_t node = 1; node <= plan.profile.options.nodes; ++node) {
      Fault lost;
      lost.kind = FaultKind::lose_disk;
      lost.node = NodeId(node);
      plan.script.push_back({Instant(kBegin + std::chrono::milliseconds(300)), lost});
    }
    const RunReport report = run(plan);
    ASSERT_FALSE(report.result.passed());
    const Minimized small = minimize(plan, report, {.runs_max = 60}, {});
    EXPECT_LE(small.plan.profile.safety_phase, plan.profile.safety_phase);
    const auto read = parse_plan(to_json(small.plan));
    ASSERT_TRUE(read.ok()) << read.error().message;
    EXPECT_EQ(read->profile.safety_phase, small.plan.profile.safety_phase);
    const RunResult again = run(*read).result;
    EXPECT_EQ(again.trace_hash, small.result.trace_hash) << "seed " << seed;
    EXPECT_EQ(rule_of(again), rule_of(report.result)) << "seed " << seed;
  }
}

// Heartbeats are so rare that nobody hears a majority (no case may say so, hence the line after
// it); besides, a node lost its disk. That node alone fails as well, but then for want of its
// disk, which says nothing of the heartbeats.
TEST(Minimize, StaysWithinWhatAClusterCanSurvive) {
  auto plan = parse_plan(
      R"({"seed": 3, "random_faults": false, "safety_phase_ms": 1000, "work": {"clients": 1},
          "timing": {"heartbeat_us": 100, "election_timeout_us": 200},
          "script": [{"at_ns": 1000000, "kind": "lose_disk", "node": 1},
                     {"at_ns": 2000000, "kind": "start", "node": 1}]})");
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  plan->profile.options.timing.heartbeat_interval = std::chrono::milliseconds(30);
  const RunReport report = run(*plan);
  ASSERT_EQ(report.result.verdict, RunVerdict::liveness) << report.result.failure;
  EXPECT_EQ(rule_of(report.result),
            "liveness progress: 10 election timeouts after everything was healed");
  EXPECT_FALSE(report.beyond_limits);
  const Minimized small = minimize(*plan, report, {.runs_max = 200}, {});
  EXPECT_EQ(small.plan.profile.options.nodes, 2u) << to_json(small.plan);
  EXPECT_TRUE(small.plan.script.empty()) << to_json(small.plan);
  EXPECT_FALSE(run(small.plan).beyond_limits);
}

TEST(Minimize, OfAClusterThatLostItsMajorityMayLoseMore) {
  const auto plan = parse_plan(
      R"({"seed": 3, "random_faults": false, "safety_phase_ms": 1000, "work": {"clients": 1},
          "script": [{"at_ns": 500000000, "kind": "lose_disk", "node": 1},
                     {"at_ns": 500000000, "kind": "lose_disk", "node": 2}]})");
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  const RunReport report = run(*plan);
  ASSERT_EQ(report.result.verdict, RunVerdict::liveness) << report.result.failure;
  EXPECT_TRUE(report.beyond_limits);
  EXPECT_EQ(minimize(*plan, report, {.runs_max = 200}, {}).plan.profile.options.nodes, 1u);
}

}  // namespace
}  // namespace paxledger::sim
