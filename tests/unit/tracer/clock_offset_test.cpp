#include "operations/tracer/clock_offset.hpp"

#include <gtest/gtest.h>

namespace paxledger::tracer {
namespace {

TEST(ClockOffset, LeavesTheTimesOfThisMachineAsTheyAre) {
  ClockOffset clock;
  clock.observe(Timestamp(1000), Timestamp(1010), Timestamp(1900));
  EXPECT_EQ(clock.to_local(Timestamp(1005)), Timestamp(1005));
}

TEST(ClockOffset, IsOffByLessThanTheShortestRoundTripAndFollowsAJump) {
  ClockOffset clock;
  clock.observe(Timestamp(1000), Timestamp(51'500), Timestamp(2000));
  clock.observe(Timestamp(3000), Timestamp(53'010), Timestamp(3020));
  EXPECT_EQ(clock.to_local(Timestamp(54'000)), Timestamp(4010));

  clock.observe(Timestamp(9000), Timestamp(2010), Timestamp(9020));
  EXPECT_EQ(clock.to_local(Timestamp(2010)), Timestamp(9000));
}

}  // namespace
}  // namespace paxledger::tracer
