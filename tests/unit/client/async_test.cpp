// Where and when coroutines continue, and that they are freed.
#include "client/transport/pending.hpp"

#include <gmock/gmock.h>

#include <thread>

namespace paxledger::client {
namespace {

using NumberCallback = std::function<void(int)>;

Async<int> sum_of_answers(std::function<void(const NumberCallback&)> ask, int count) {
  int sum = 0;
  for (int i = 0; i < count; ++i) {
    const int answer = co_await result_of<int>(ask);
    sum += answer;
  }
  co_return sum;
}

TEST(Coroutines, AnswersInsideTheCallDoNotGrowTheStack) {
  constexpr int kCount = 200'000;
  int sum = 0;
  spawn(sum_of_answers([](const NumberCallback& done) { done(1); }, kCount),
        [&sum](int result) { sum = result; });
  EXPECT_EQ(sum, kCount);
}

TEST(Coroutines, ContinueOnTheThreadOfTheAnswerEvenBeforeTheCallReturns) {
  std::thread::id answered_on;
  std::thread::id ended_on;
  const auto ask = [&answered_on](const NumberCallback& done) {
    std::thread other(done, 1);
    answered_on = other.get_id();
    other.join();
  };
  spawn(sum_of_answers(ask, 1), [&ended_on](int) { ended_on = std::this_thread::get_id(); });
  EXPECT_EQ(ended_on, answered_on);
}

TEST(Coroutines, KeepTheirArgumentsExactlyUntilTheyEnd) {
  const auto sum = std::make_shared<int>(0);
  NumberCallback answer;
  spawn(sum_of_answers([&answer, sum](const NumberCallback& done) { answer = done; }, 1),
        [sum](int result) { *sum = result; });
  EXPECT_EQ(sum.use_count(), 3);
  answer(7);
  EXPECT_EQ(*sum, 7);
  EXPECT_EQ(sum.use_count(), 1);
}

Detached gather_numbers(std::vector<Async<int>> tasks, std::vector<int>& results) {
  const std::vector<int> arrived = co_await when_all(tasks);
  results = arrived;
}

TEST(Coroutines, WhenAllWaitsForTheLastAndKeepsTheOrderOfArrival) {
  NumberCallback answer;
  std::vector<Async<int>> tasks;
  tasks.push_back(sum_of_answers([&answer](const NumberCallback& done) { answer = done; }, 1));
  tasks.push_back(sum_of_answers([](const NumberCallback& done) { done(2); }, 1));
  std::vector<int> results;
  gather_numbers(std::move(tasks), results);
  EXPECT_TRUE(results.empty());
  answer(1);
  EXPECT_THAT(results, testing::ElementsAre(2, 1));
}

}  // namespace
}  // namespace paxledger::client
