#include "base/os/task_thread.hpp"

#include <gmock/gmock.h>

#include <future>
#include <memory>
#include <string>

#include "base/watchdog/watchdog.hpp"

namespace paxledger::os {
namespace {

using namespace std::chrono_literals;

void wait_for_earlier_tasks(TaskThread& thread) {
  const auto reached = std::make_shared<std::promise<void>>();
  std::future<void> done = reached->get_future();
  thread.post([reached] { reached->set_value(); });
  done.wait();
}

TEST(TaskThread, RunsTasksWhenTheyAreDueAndTheRestAtItsStop) {
  std::string order;
  TaskThread thread({.name = "test"});
  thread.post([&order] { order += 'd'; }, 2h);
  thread.post([&order] { order += 'c'; }, 1h);
  thread.post([&order] { order += 'a'; });
  thread.post([&order] { order += 'b'; });
  wait_for_earlier_tasks(thread);
  EXPECT_EQ(order, "ab");
  thread.stop();
  EXPECT_EQ(order, "abcd");
}

TEST(TaskThread, RunsATaskInItsCallerAfterTheStop) {
  for (const bool has_started : {false, true}) {
    TaskThread thread({.name = "test"});
    if (has_started) wait_for_earlier_tasks(thread);
    thread.stop();
    std::thread::id runner;
    thread.post([&runner] { runner = std::this_thread::get_id(); }, 1h);
    EXPECT_EQ(runner, std::this_thread::get_id());
  }
}

TEST(TaskThread, AbandonsBackgroundWorkAtItsStop) {
  std::promise<void> began;
  ErrorCode woken_by = ErrorCode::ok;
  bool was_abandoned = false;
  int later_runs = 0;
  TaskThread thread(background_work("test"));
  thread.post([&] {
    EXPECT_FALSE(TaskThread::is_caller_abandoned());
    began.set_value();
    woken_by = thread.sleep(1h).error().code;
    was_abandoned = TaskThread::is_caller_abandoned();
  });
  thread.post([&later_runs] { ++later_runs; });
  began.get_future().wait();
  EXPECT_TRUE(thread.is_busy());
  thread.stop();
  thread.post([&later_runs] { ++later_runs; });
  EXPECT_EQ(woken_by, ErrorCode::shutting_down);
  EXPECT_TRUE(was_abandoned);
  EXPECT_EQ(later_runs, 0);
}

TEST(TaskThread, FinishesItsTasksAloneIfNobodyWaits) {
  std::promise<void> release;
  const auto finished = std::make_shared<std::promise<void>>();
  std::future<void> end = finished->get_future();
  {
    TaskThread thread({.name = "test"});
    thread.post([released = release.get_future().share()] { released.wait(); });
    thread.post([finished] { finished->set_value(); });
    thread.stop_without_waiting();
  }
  release.set_value();
  EXPECT_EQ(end.wait_for(1min), std::future_status::ready);
}

TEST(TaskThread, IsKnownToTheWatchdogOnlyIfItIsWatched) {
  TaskThread watched({.name = "watched", .is_watched = true});
  TaskThread other({.name = "other"});
  wait_for_earlier_tasks(watched);
  wait_for_earlier_tasks(other);
  EXPECT_THAT(watchdog::threads(),
              testing::ElementsAre(testing::Field(&watchdog::ThreadState::name, "watched")));
}

}  // namespace
}  // namespace paxledger::os
