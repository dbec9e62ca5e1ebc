// What the front's coroutines can wait for. They always continue on the loop's thread, so they need
// no locks. base/async.hpp has the coroutine types, and the rules for co_await.
#pragma once

#include <coroutine>
#include <optional>
#include <utility>
#include <vector>

#include "base/async.hpp"
#include "servers/etcd/server/loop.hpp"

namespace paxledger::etcd {

// Awaits the callback of a function that has been called, on whichever thread it comes.
template <class Value>
class Callback {
 public:
  explicit Callback(Loop& loop) : loop_(&loop) {}

  // To be called once. The coroutine must await result() before it awaits anything else.
  [[nodiscard]] auto function() {
    return [this](Value value) {
      value_.emplace(std::move(value));
      loop_->post([this] { waiting_.resume(); });
    };
  }

  struct Awaiter : std::suspend_always {
    Callback* callback;
    void await_suspend(std::coroutine_handle<> handle) const { callback->waiting_ = handle; }
    Value await_resume() const { return std::move(*callback->value_); }
  };
  [[nodiscard]] Awaiter result() { return {{}, this}; }

 private:
  Loop* loop_;
  std::optional<Value> value_;
  std::coroutine_handle<> waiting_;
};

// Lets coroutines wait until something may have changed.
class Wakeup {
 public:
  explicit Wakeup(Loop& loop) : loop_(&loop) {}

  struct Awaiter : std::suspend_always {
    Wakeup* wakeup;
    void await_suspend(std::coroutine_handle<> handle) const { wakeup->waiting_.push_back(handle); }
  };
  [[nodiscard]] Awaiter wait() { return {{}, this}; }
  // The waiting coroutines resume at the end of this turn.
  void wake() {
    for (const auto handle : waiting_) loop_->defer([handle] { handle.resume(); });
    waiting_.clear();
  }

 private:
  Loop* loop_;
  std::vector<std::coroutine_handle<>> waiting_;
};

// Runs a function that may block, on a thread that has post().
template <class Thread, class Work>
Async<std::invoke_result_t<Work>> run_on(Thread& thread, Loop& loop, const Work& work) {
  Callback<std::invoke_result_t<Work>> answer(loop);
  thread.post([&work, done = answer.function()] { done(work()); });
  co_return co_await answer.result();
}

inline Async<bool> pause_for(Loop& loop, Duration time) {
  Wakeup wakeup(loop);
  const Timer timer = loop.after(time, [&wakeup] { wakeup.wake(); });
  co_await wakeup.wait();
  co_return true;
}

}  // namespace paxledger::etcd
