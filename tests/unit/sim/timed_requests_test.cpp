// Requests that are timed while faults last, and the phases that rely on them.
#include "sim/run/timed_requests.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "sim/checks/connectivity.hpp"
#include "sim/plan/plan_json.hpp"
#include "sim/run/simulation.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

std::vector<NodeId> ids(const std::vector<std::uint32_t>& numbers) {
  return {numbers.begin(), numbers.end()};
}

TEST(Connectivity, FindsTheGroupWhoseLinksAreAllSound) {
  const Instant early(seconds(1));
  const Instant late(seconds(2));
  const std::vector<NodeId> all = ids({1, 2, 3, 4, 5});
  Connectivity connectivity({});
  connectivity.disturb(NodeId(5), late);
  connectivity.disturb({NodeId(3), NodeId(2)}, late);
  connectivity.disturb({NodeId(2), NodeId(4)}, late);
  EXPECT_EQ(connectivity.group_of(NodeId(1), all, 3, early), ids({1, 3, 4}));
  EXPECT_EQ(connectivity.group_of(NodeId(2), all, 3, early), ids({}));
  EXPECT_EQ(connectivity.group_of(NodeId(5), all, 3, early), ids({}));
  EXPECT_EQ(connectivity.group_of(NodeId(2), all, 3, late), ids({1, 2, 3}));
  EXPECT_EQ(connectivity.group_of(NodeId(1), ids({2, 3, 4}), 1, late), ids({}));
}

Plan timed_plan(std::uint64_t seed) {
  Plan plan{.seed = seed, .profile = Profile::usual()};
  plan.profile.work.clients = 0;
  plan.profile.work.timed = true;
  return plan;
}

TEST(TimedRequests, AreSentWhileAMajorityIsHealthy) {
  Simulation run(timed_plan(1));
  run.apply({.kind = FaultKind::crash, .node = NodeId(3)});
  run.run_until(seconds(5));
  const std::uint64_t succeeded = run.timed_requests()->succeeded();
  EXPECT_GE(succeeded, 10u);
  run.apply({.kind = FaultKind::cut, .links = {{NodeId(1), NodeId(2)}}});
  run.run_until(seconds(15));
  EXPECT_EQ(run.timed_requests()->succeeded(), succeeded);
  EXPECT_EQ(run.failure(), "");
}

// No fault is known, but nobody moves the messages and timers of this world.
TEST(TimedRequests, FailARunWhoseHealthyMajorityDoesNotServe) {
  const Profile profile = timed_plan(1).profile;
  World world(profile.options, {});
  const Network network({}, Prng(Seed{1}));
  TimedRequests timed(world, network, profile, Prng(Seed{1}), [](NodeId) { return false; });
  const Instant begin = world.now();
  while (timed.violation().empty() && world.now() < begin + seconds(10)) {
    world.set_now(world.now() + milliseconds(50));
    timed.tick();
  }
  EXPECT_THAT(timed.violation(), testing::StartsWith("availability: "));
  EXPECT_THAT(timed.violation(), testing::HasSubstr("the bound is 3600 ms"));
}

TEST(TimedRequests, SucceedUnderLastingFaultsAndInEachTrial) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Plan plan = timed_plan(seed);
    plan.profile.work.lasting_faults = plan.profile.work.leader_trial = true;
    Simulation run(plan);
    run.run_until(seconds(1));
    EXPECT_EQ(run.finish().failure, "") << "seed " << seed;
    EXPECT_GE(run.timed_requests()->succeeded(), 5u) << "seed " << seed;
  }
}

TEST(TimedRequests, AreNeededForLastingFaults) {
  EXPECT_EQ(parse_plan(R"({"work": {"lasting_faults": true}})").error().message,
            "work.lasting_faults: needs work.timed, which judges that phase");
}

}  // namespace
}  // namespace paxledger::sim
