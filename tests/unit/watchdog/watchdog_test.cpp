#include "base/watchdog/watchdog.hpp"

#include <gtest/gtest.h>

#include <latch>
#include <thread>

namespace paxledger::watchdog {
namespace {

using namespace std::chrono_literals;

TEST(Watchdog, AThreadIsStalledOnceItWorksLongerThanItsLimit) {
  const WatchedThread watched("slow", 2ms);
  std::this_thread::sleep_for(2ms);
  EXPECT_TRUE(state_of("slow").is_stalled());
  EXPECT_FALSE(state_of("another").is_stalled());
}

TEST(Watchdog, ProgressBeginsTheWaitAnew) {
  const WatchedThread watched("busy");
  std::this_thread::sleep_for(2ms);
  const Clock::time_point before = Clock::now();
  note_progress();
  const Clock::duration wait = state_of("busy").wait;
  EXPECT_LE(wait, Clock::now() - before);
}

TEST(Watchdog, AnIdleThreadDoesNotWaitUntilItsOutermostScopeEnds) {
  const WatchedThread watched("idle", 1ms);
  {
    const Idle outer;
    { const Idle inner; }
    note_progress();
    std::this_thread::sleep_for(2ms);
    EXPECT_EQ(state_of("idle").wait, 0s);
  }
  std::this_thread::sleep_for(2ms);
  EXPECT_TRUE(state_of("idle").is_stalled());
}

TEST(Watchdog, AmongThreadsOfOneNameTheLongestWaitCounts) {
  std::latch has_begun(1);
  std::latch may_end(1);
  std::jthread hanging([&] {
    const WatchedThread watched("lookup", 2ms);
    has_begun.count_down();
    may_end.wait();
  });
  has_begun.wait();
  const WatchedThread watched("lookup", 2ms);
  const Idle idle;
  std::this_thread::sleep_for(2ms);
  const std::vector<ThreadState> states = threads();
  EXPECT_TRUE(states.size() == 1 && states.front().is_stalled());
  EXPECT_TRUE(state_of("lookup").is_stalled());

  may_end.count_down();
  hanging.join();
  EXPECT_FALSE(state_of("lookup").is_stalled());
}

}  // namespace
}  // namespace paxledger::watchdog
