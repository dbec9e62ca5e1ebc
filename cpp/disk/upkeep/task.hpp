// Coroutines, so that work of many steps reads from top to bottom.
//
// Give co_await a statement of its own, and only calls whose arguments are variables or numbers:
// GCC 12 destroys temporary aggregates and lambdas in such an expression twice.
#pragma once

#include <coroutine>
#include <optional>
#include <utility>

#include "base/result.hpp"

namespace paxledger::upkeep {

// A coroutine that gives a Result<Value>. It begins when it is awaited or started, so it may take
// references to the variables of its caller. Destroying it abandons the work.
template <class Value = void>
class Task {
 public:
  struct promise_type {
    std::optional<Result<Value>> result;
    std::coroutine_handle<> caller = std::noop_coroutine();

    struct ResumeCaller : std::suspend_always {
      std::coroutine_handle<> await_suspend(std::coroutine_handle<promise_type> ended) noexcept {
        return ended.promise().caller;
      }
    };
    Task get_return_object() { return Task(Handle::from_promise(*this)); }
    std::suspend_always initial_suspend() noexcept { return {}; }
    ResumeCaller final_suspend() noexcept { return {}; }
    void return_value(Result<Value> returned) { result.emplace(std::move(returned)); }
    // The simulator turns a broken invariant into an exception, and catches it.
    void unhandled_exception() { throw; }
  };

  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  ~Task() {
    if (handle_) handle_.destroy();
  }

  // Begins a task that nobody awaits.
  void start() { handle_.resume(); }

  [[nodiscard]] bool await_ready() const { return false; }
  // A task that ends without waiting returns here, so that a loop of them does not grow the stack.
  bool await_suspend(std::coroutine_handle<> caller) {
    handle_.resume();
    handle_.promise().caller = caller;
    return !handle_.done();
  }
  Result<Value> await_resume() { return std::move(*handle_.promise().result); }

 private:
  using Handle = std::coroutine_handle<promise_type>;
  explicit Task(Handle handle) : handle_(handle) {}
  Handle handle_;
};

}  // namespace paxledger::upkeep
