// Lets the coroutines of one loop do something one at a time, in the order in which they ask.
#pragma once

#include <deque>

#include "servers/etcd/service/async.hpp"

namespace paxledger::etcd {

class OneAtATime {
 public:
  explicit OneAtATime(Loop& loop) : loop_(&loop) {}

  // Awaits work() once all earlier calls have ended.
  template <class Work>
  std::invoke_result_t<Work> run(const Work& work) {
    Wakeup turn(*loop_);
    queue_.push_back(&turn);
    if (queue_.size() > 1) co_await turn.wait();
    auto result = co_await work();
    queue_.pop_front();
    if (!queue_.empty()) queue_.front()->wake();
    co_return result;
  }

 private:
  Loop* loop_;
  std::deque<Wakeup*> queue_;  // The first one has the turn.
};

}  // namespace paxledger::etcd
