#include "core/engine/writes/batch_wait.hpp"

#include <gtest/gtest.h>

#include <chrono>

namespace paxledger::engine {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr Duration kLongest = milliseconds(1);
constexpr Duration kRound = microseconds(500);
constexpr bool kInFlight = true;
constexpr std::size_t kFew = 100;  // bytes

Instant at_us(std::int64_t us) {
  return Instant() + std::chrono::seconds(1) + microseconds(us);
}

// A batch of `commands` was answered at `now`, after one round trip, and is the last that left.
BatchWait after_batch(std::size_t commands, Instant now) {
  BatchWait wait(kLongest);
  wait.on_proposed(now - kRound);
  wait.on_answered(commands, now);
  return wait;
}

// The last slot in flight is answered while so many commands are queued.
void answer(BatchWait& wait, std::size_t commands, std::size_t queued, Instant now) {
  wait.on_answered(commands, now);
  if (queued == 0) {
    wait.on_empty(!kInFlight);
  } else {
    static_cast<void>(wait.leaves_at(queued, kFew, !kInFlight, now));
  }
}

TEST(BatchWait, LetsTheFirstCommandOfALeadershipLeaveAtOnce) {
  BatchWait wait(kLongest);
  EXPECT_LE(wait.leaves_at(1, kFew, !kInFlight, at_us(0)), at_us(0));
}

TEST(BatchWait, LetsAClientThatIsAloneNeverWait) {
  BatchWait wait = after_batch(1, at_us(0));
  EXPECT_LE(wait.leaves_at(1, kFew, !kInFlight, at_us(10)), at_us(10));
}

TEST(BatchWait, WaitsForAsManyAsWereAnswered) {
  BatchWait wait = after_batch(100, at_us(0));
  wait.on_empty(!kInFlight);
  EXPECT_EQ(wait.leaves_at(1, kFew, !kInFlight, at_us(10)), at_us(0) + kLongest);
  EXPECT_EQ(wait.leaves_at(89, kFew, !kInFlight, at_us(20)), at_us(0) + kLongest);
  EXPECT_EQ(wait.leaves_at(100, kFew, !kInFlight, at_us(30)), at_us(30));
}

// Some may have what they wanted, and never ask again.
TEST(BatchWait, GivesTheLastTenthAnEighthOfARound) {
  BatchWait wait = after_batch(100, at_us(0));
  wait.on_empty(!kInFlight);
  EXPECT_EQ(wait.leaves_at(90, kFew, !kInFlight, at_us(30)), at_us(30) + kRound / 8);
  // More commands do not prolong it.
  EXPECT_EQ(wait.leaves_at(99, kFew, !kInFlight, at_us(50)), at_us(30) + kRound / 8);
  EXPECT_EQ(wait.leaves_at(100, kFew, !kInFlight, at_us(60)), at_us(60));
  // It is given anew to the next batch, but not beyond the bound.
  wait.on_proposed(at_us(60));
  answer(wait, 100, 0, at_us(60) + kRound);
  const Instant latest = at_us(60) + kRound + kLongest;
  EXPECT_EQ(wait.leaves_at(95, kFew, !kInFlight, latest - microseconds(10)), latest);
}

// Readers may give up while their round waits.
TEST(BatchWait, GivesItAnewToThoseWhoComeInThePlaceOfOthers) {
  BatchWait wait = after_batch(100, at_us(0));
  wait.on_empty(!kInFlight);
  EXPECT_EQ(wait.leaves_at(95, kFew, !kInFlight, at_us(30)), at_us(30) + kRound / 8);
  EXPECT_EQ(wait.leaves_at(80, kFew, !kInFlight, at_us(40)), at_us(0) + kLongest);
  EXPECT_EQ(wait.leaves_at(91, kFew, !kInFlight, at_us(200)), at_us(200) + kRound / 8);
  wait.on_empty(!kInFlight);
  EXPECT_EQ(wait.leaves_at(91, kFew, !kInFlight, at_us(300)), at_us(300) + kRound / 8);
}

TEST(BatchWait, CountsThoseWhoWereAnsweredInAllSlotsSinceTheLastBatchLeft) {
  BatchWait wait = after_batch(20, at_us(0));
  wait.on_answered(20, at_us(100));
  wait.on_empty(!kInFlight);
  EXPECT_EQ(wait.leaves_at(35, kFew, !kInFlight, at_us(110)), at_us(100) + kLongest);
  EXPECT_EQ(wait.leaves_at(40, kFew, !kInFlight, at_us(120)), at_us(120));
}

TEST(BatchWait, DoesNotWaitForClientsThatWereAnsweredLongAgo) {
  BatchWait wait = after_batch(100, at_us(0));
  const Instant later = at_us(0) + kLongest;
  EXPECT_LE(wait.leaves_at(1, kFew, !kInFlight, later), later);
}

TEST(BatchWait, WaitsForSlotsInFlightButNoLongerThanItsBound) {
  BatchWait wait = after_batch(1, at_us(0));
  wait.on_proposed(at_us(400));
  EXPECT_EQ(wait.leaves_at(1, kFew, kInFlight, at_us(500)), at_us(500) + kLongest);
  // More commands do not prolong it.
  EXPECT_EQ(wait.leaves_at(5, kFew, kInFlight, at_us(900)), at_us(500) + kLongest);
  // The wait begins anew with what is queued after a batch left, or after the queue was empty.
  wait.on_proposed(at_us(1600));
  EXPECT_EQ(wait.leaves_at(1, kFew, kInFlight, at_us(2000)), at_us(2000) + kLongest);
  wait.on_empty(kInFlight);
  EXPECT_EQ(wait.leaves_at(1, kFew, kInFlight, at_us(2500)), at_us(2500) + kLongest);
}

TEST(BatchWait, LetsALargeBatchLeaveAtOnce) {
  BatchWait wait = after_batch(2000, at_us(0));
  EXPECT_EQ(wait.leaves_at(BatchWait::kLargeCommands, kFew, !kInFlight, at_us(10)), at_us(10));
  EXPECT_EQ(wait.leaves_at(1, BatchWait::kLargeBytes, !kInFlight, at_us(20)), at_us(20));
  EXPECT_EQ(wait.leaves_at(BatchWait::kLargeCommands, kFew, kInFlight, at_us(30)), at_us(30));
}

TEST(BatchWait, WaitsForNobodyIfToldSo) {
  BatchWait wait(Duration::zero());
  wait.on_proposed(at_us(-1000));
  EXPECT_LE(wait.leaves_at(1, kFew, kInFlight, at_us(0)), at_us(0));
  wait.on_answered(100, at_us(10));
  EXPECT_LE(wait.leaves_at(1, kFew, !kInFlight, at_us(10)), at_us(10));
}

// Clients that stay away are waited for once.
TEST(BatchWait, ExpectsNoMoreThanTheLastBatchHeld) {
  BatchWait wait = after_batch(100, at_us(0));
  wait.on_empty(!kInFlight);
  EXPECT_GT(wait.leaves_at(50, kFew, !kInFlight, at_us(10)), at_us(10));
  wait.on_proposed(at_us(1500));
  answer(wait, 50, 0, at_us(2000));
  EXPECT_EQ(wait.leaves_at(50, kFew, !kInFlight, at_us(2010)), at_us(2010));
}

TEST(BatchWait, LastsNoLongerThanThreeRounds) {
  BatchWait wait(kLongest);
  wait.on_proposed(at_us(0));
  answer(wait, 100, 0, at_us(200));
  EXPECT_EQ(wait.leaves_at(1, kFew, !kInFlight, at_us(210)), at_us(200) + microseconds(600));
  wait.on_proposed(at_us(220));
  EXPECT_EQ(wait.leaves_at(1, kFew, kInFlight, at_us(230)), at_us(230) + microseconds(600));
}

TEST(BatchWait, IsNotLongForCommandsThatComeByThemselves) {
  BatchWait wait = after_batch(5, at_us(0));
  for (int round = 1; round <= 100; ++round) {
    const Instant now = at_us(1000 * round);
    EXPECT_EQ(wait.leaves_at(2, kFew, !kInFlight, now), now) << round;
    wait.on_proposed(now);
    wait.on_answered(5, now + microseconds(500));
  }
}

// Two groups of 20 clients take turns. One wait merges them into a group, for which nothing waits
// any longer than it takes to ask again.
TEST(BatchWait, JoinsGroupsOfClientsThatTakeTurns) {
  BatchWait wait = after_batch(20, at_us(0));
  EXPECT_GT(wait.leaves_at(20, kFew, !kInFlight, at_us(0)), at_us(0));
  EXPECT_GT(wait.leaves_at(39, kFew, !kInFlight, at_us(50)), at_us(50));
  EXPECT_EQ(wait.leaves_at(40, kFew, !kInFlight, at_us(60)), at_us(60));
  wait.on_proposed(at_us(60));
  answer(wait, 40, 2, at_us(600));
  EXPECT_GT(wait.leaves_at(41, kFew, !kInFlight, at_us(640)), at_us(640));
  EXPECT_EQ(wait.leaves_at(42, kFew, !kInFlight, at_us(650)), at_us(650));
}

// A few of a group were late for the last batch. The next one waits for them and for the others;
// else one batch in two would be smaller than the other.
TEST(BatchWait, CountsThoseWhoWereLateBesidesThoseWhoWereAnswered) {
  BatchWait wait = after_batch(58, at_us(0));
  EXPECT_GT(wait.leaves_at(6, kFew, !kInFlight, at_us(0)), at_us(0));
  EXPECT_EQ(wait.leaves_at(58, kFew, !kInFlight, at_us(50)), at_us(0) + kLongest);
  EXPECT_EQ(wait.leaves_at(59, kFew, !kInFlight, at_us(60)), at_us(60) + kRound / 8);
  EXPECT_EQ(wait.leaves_at(64, kFew, !kInFlight, at_us(70)), at_us(70));
}

TEST(BatchWait, TriesEverLessToJoinWhatIsNoGroup) {
  BatchWait wait = after_batch(20, at_us(0));
  std::size_t waits = 0;
  constexpr int kRounds = 2000;
  for (int round = 1; round <= kRounds; ++round) {
    const Instant now = at_us(2000 * round);
    if (wait.leaves_at(20, kFew, !kInFlight, now) > now) ++waits;
    wait.on_proposed(now + kLongest);
    wait.on_answered(20, now + kLongest + microseconds(500));
  }
  EXPECT_GE(waits, 2u);
  EXPECT_LE(waits, 15u);
}

}  // namespace
}  // namespace paxledger::engine
