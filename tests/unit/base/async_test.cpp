#include "base/async.hpp"

#include <gmock/gmock.h>

#include <memory>
#include <stdexcept>

namespace paxledger {
namespace {

// Waits until the test resumes the handle.
struct HandOver : std::suspend_always {
  std::coroutine_handle<>* waiting;
  void await_suspend(std::coroutine_handle<> handle) const { *waiting = handle; }
};

Async<int> one_after(std::coroutine_handle<>* waiting) {
  const HandOver pause{{}, waiting};
  if (waiting != nullptr) co_await pause;
  co_return 1;
}

Async<void> add_ones(std::shared_ptr<int> sum, int count, std::coroutine_handle<>* waiting) {
  for (int i = 0; i < count; ++i) {
    const int one = co_await one_after(waiting);
    *sum += one;
  }
}

TEST(Async, TasksThatEndWithoutWaitingDoNotGrowTheStack) {
  constexpr int kCount = 500'000;
  const auto sum = std::make_shared<int>(0);
  const Async<void> task = add_ones(sum, kCount, nullptr);
  task.handle().resume();
  EXPECT_EQ(*sum, kCount);
}

TEST(Async, ATaskThatHasWaitedResumesItsCallerAndCanBeAbandoned) {
  const auto sum = std::make_shared<int>(0);
  {
    std::coroutine_handle<> waiting;
    const Async<void> task = add_ones(sum, 2, &waiting);
    task.handle().resume();
    EXPECT_EQ(*sum, 0);
    waiting.resume();
    EXPECT_EQ(*sum, 1);
  }
  EXPECT_EQ(sum.use_count(), 1);
}

Async<void> throw_below(std::shared_ptr<int> held, int depth) {
  if (depth == 0) throw std::logic_error("broken");
  const int rest = depth - 1;
  co_await throw_below(held, rest);
}

TEST(Async, AnExceptionReachesWhoResumedTheTaskAndFreesAllLevels) {
  const auto held = std::make_shared<int>(0);
  {
    const Async<void> task = throw_below(held, 3);
    EXPECT_THROW(task.handle().resume(), std::logic_error);
  }
  EXPECT_EQ(held.use_count(), 1);
}

}  // namespace
}  // namespace paxledger
