// Coroutines on the loop's thread.
//
// Give co_await only calls whose arguments are variables, numbers or empty optionals: GCC 12
// destroys temporary aggregates and lambdas in such an expression twice (its bugs 98401 and 99576).
#pragma once

#include <coroutine>
#include <exception>
#include <optional>
#include <utility>
#include <vector>

#include "etcd/server/loop.hpp"

namespace paxledger::etcd {

// A coroutine that begins when it is awaited. So it may take references to the caller's variables.
template <class Value>
class [[nodiscard]] Async {
 public:
  struct promise_type {
    std::optional<Value> value;
    std::coroutine_handle<> caller;

    struct Return : std::suspend_always {
      std::coroutine_handle<> await_suspend(std::coroutine_handle<promise_type> ended) noexcept {
        return ended.promise().caller;
      }
    };
    Async get_return_object() { return Async(Handle::from_promise(*this)); }
    std::suspend_always initial_suspend() noexcept { return {}; }
    Return final_suspend() noexcept { return {}; }
    void return_value(Value returned) { value.emplace(std::move(returned)); }
    void unhandled_exception() { std::terminate(); }
  };

  Async(Async&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  ~Async() {
    if (handle_) handle_.destroy();
  }

  [[nodiscard]] bool await_ready() const { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> caller) {
    handle_.promise().caller = caller;
    return handle_;
  }
  Value await_resume() { return std::move(*handle_.promise().value); }

 private:
  using Handle = std::coroutine_handle<promise_type>;
  explicit Async(Handle handle) : handle_(handle) {}
  Handle handle_;
};

// A coroutine that begins at once and that nobody awaits. It must own its arguments.
struct Detached {
  struct promise_type {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() noexcept { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
};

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
  // They continue at the end of this turn.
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
