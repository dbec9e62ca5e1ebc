#include "core/ledger/cluster_clock.hpp"

#include <gtest/gtest.h>

namespace paxledger::ledger {
namespace {

Proposal proposed(std::uint64_t round, std::uint32_t leader, std::uint64_t leader_time_us) {
  return {Timestamp(0), Round(round), NodeId(leader), leader_time_us};
}

TEST(ClusterClock, AddsTheTimeBetweenTwoBatchesOfOneBallot) {
  ClusterClock clock;
  EXPECT_EQ(clock.advance(proposed(1, 1, 500)), ClusterTime(0));
  EXPECT_EQ(clock.advance(proposed(1, 1, 700)), ClusterTime(200));
  EXPECT_EQ(clock.advance(proposed(1, 1, 700)), ClusterTime(200));
  EXPECT_EQ(clock.advance(proposed(1, 1, 600)), ClusterTime(200)) << "time never falls";
}

TEST(ClusterClock, StartsANewCountWithEachLeader) {
  ClusterClock clock;
  clock.advance(proposed(1, 1, 500));
  EXPECT_EQ(clock.advance(proposed(2, 1, 9'000)), ClusterTime(0));
  EXPECT_EQ(clock.advance(proposed(2, 2, 100)), ClusterTime(0));
  EXPECT_EQ(clock.advance(proposed(2, 2, 150)), ClusterTime(50));
}

// A new leader proposes again what an earlier one left, in between its own batches at most.
TEST(ClusterClock, GetsNothingFromALowerBallot) {
  ClusterClock clock;
  clock.advance(proposed(3, 1, 0));
  EXPECT_EQ(clock.advance(proposed(2, 5, 1'000'000)), ClusterTime(0));
  EXPECT_EQ(clock.advance(proposed(3, 1, 10)), ClusterTime(10));
}

// A deposed leader may have got a renewal long after the next one had counted those 900 µs.
TEST(ClusterClock, CountsNoTimeThatMayHavePassedBeforeAnEarlierBlockWasSent) {
  ClusterClock clock;
  clock.advance(proposed(3, 1, 0), true, 0);
  clock.advance(proposed(2, 5, 1'000'000), true, 1);
  clock.advance(proposed(3, 1, 0), true, 1);
  EXPECT_EQ(clock.advance(proposed(3, 1, 900), true, 1), ClusterTime(0));
  clock.advance(proposed(4, 2, 0), true, 0);
  EXPECT_EQ(clock.advance(proposed(4, 2, 10), true, 1), ClusterTime(10));
}

TEST(ClusterClock, GoesOnAfterTheBarrierOfALeaderThatRecoveredValues) {
  ClusterClock clock;
  clock.advance(proposed(3, 1, 0), true, 0);  // fills a gap
  clock.advance(proposed(2, 5, 1'000'000), true, 1);
  clock.advance(proposed(3, 1, 0), true, 0);
  EXPECT_EQ(clock.advance(proposed(3, 1, 10), true, 1), ClusterTime(10));
}

}  // namespace
}  // namespace paxledger::ledger
