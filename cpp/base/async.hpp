// Coroutines, so that an operation of several steps reads from top to bottom. The client, the
// etcd front and the upkeep use them
// (docs/decisions/0075).
//
// There is no scheduler. A coroutine continues inside the callback that it waits for, so it runs on
// the thread of that callback, and under its locks. Nothing cancels it from outside: it continues
// when its request or timer ends, and then checks whether it is still needed.
//
// Rules:
//  1. Give co_await a statement of its own, and only calls whose arguments are variables, numbers
//     or empty optionals. GCC 12 destroys temporary aggregates and lambdas in such an expression
//     twice (its bugs 98401 and 99576).
//  2. Keep no lock in a variable across a co_await, since another thread may continue.
//  3. Await only callbacks that are certain to be called. Otherwise the coroutine is never freed.
#pragma once

#include <coroutine>
#include <functional>
#include <optional>
#include <type_traits>
#include <utility>

namespace paxledger {

// Keeps a coroutine while it waits for some work, which may end at once, later, or on another
// thread.
//
// If the work ends within the call that starts it, the coroutine continues when that call returns.
// So a loop over such work does not grow the stack, even where the compiler makes no tail calls.
class Suspension {
 public:
  // Runs `start`. Returns false if the work has ended within that call, on this thread.
  [[nodiscard]] bool suspend(std::coroutine_handle<> coroutine, const std::function<void()>& start);
  // The work calls this when it ends, and resumes the result. That is the waiting coroutine, or one
  // that does nothing if suspend() will return false.
  [[nodiscard]] std::coroutine_handle<> end() const noexcept;

 private:
  struct Call;

  std::coroutine_handle<> coroutine_ = std::noop_coroutine();
  const Call* call_ = nullptr;  // only compared, because the call may have returned
};

// Holds the value of co_return until the caller takes it.
template <class Value>
class ReturnSlot {
 public:
  void return_value(Value returned) { value_.emplace(std::move(returned)); }
  Value take() { return std::move(*value_); }

 private:
  std::optional<Value> value_;
};

template <>
class ReturnSlot<void> {
 public:
  void return_void() {}
  void take() {}
};

// A coroutine that begins when it is awaited. So it may take references to the caller's variables.
// Destroying it abandons the work, which is safe only if nothing will resume it.
template <class Value>
class [[nodiscard]] Async {
 public:
  struct promise_type : ReturnSlot<Value> {
    Suspension caller;

    struct ResumeCaller : std::suspend_always {
      std::coroutine_handle<> await_suspend(std::coroutine_handle<promise_type> ended) noexcept {
        return ended.promise().caller.end();
      }
    };
    Async get_return_object() { return Async(Handle::from_promise(*this)); }
    std::suspend_always initial_suspend() noexcept { return {}; }
    ResumeCaller final_suspend() noexcept { return {}; }
    // The simulator turns a broken invariant into an exception, and catches it.
    void unhandled_exception() { throw; }
  };

  Async(Async&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  ~Async() {
    if (handle_) handle_.destroy();
  }

  // The owner of a coroutine that nobody awaits begins it by resuming this handle.
  [[nodiscard]] std::coroutine_handle<> handle() const { return handle_; }

  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> caller) {
    return handle_.promise().caller.suspend(caller, [task = handle_] { task.resume(); });
  }
  Value await_resume() { return handle_.promise().take(); }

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
    void unhandled_exception() { throw; }
  };
};

// Begins a coroutine that owns its arguments, and passes its result to a callback.
template <class Value>
Detached spawn(Async<Value> task, std::type_identity_t<std::function<void(Value)>> done) {
  Value value = co_await task;
  done(std::move(value));
}

}  // namespace paxledger
