// Coroutines, so that an operation of several steps reads from top to bottom. The client and the
// etcd front use them (docs/decisions/0075-write-the-clients-operations-as-coroutines.md).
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
#include <memory>
#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

namespace paxledger::client {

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
template <class Value>
class [[nodiscard]] Async {
 public:
  struct promise_type : ReturnSlot<Value> {
    std::coroutine_handle<> caller;

    struct ResumeCaller : std::suspend_always {
      std::coroutine_handle<> await_suspend(std::coroutine_handle<promise_type> ended) noexcept {
        return ended.promise().caller;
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

  [[nodiscard]] bool await_ready() const { return false; }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> caller) {
    handle_.promise().caller = caller;
    return handle_;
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

// The part of Pending that does not depend on the type of the value.
class Suspension {
 public:
  // Runs `start`. Returns false if that has called resume() itself, on this thread. The coroutine
  // then continues without a nested call, so a loop of refused requests does not grow the stack.
  [[nodiscard]] bool suspend(std::coroutine_handle<> coroutine, const std::function<void()>& start);
  void resume();

 private:
  std::coroutine_handle<> coroutine_;
};

// A call with a callback, which is made when a coroutine awaits it.
template <class Value>
class [[nodiscard]] Pending {
 public:
  using Callback = std::function<void(Value)>;

  // `start` makes the call. Once another thread can reach the callback, the coroutine may continue
  // and end. So from then on, `start` must not use the variables of the coroutine.
  explicit Pending(std::function<void(Callback)> start) : start_(std::move(start)) {}

  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> coroutine) {
    return suspension_.suspend(coroutine, [this] {
      const auto start = std::move(start_);  // It may run for longer than this object exists.
      start([this](Value value) {
        value_.emplace(std::move(value));
        suspension_.resume();
      });
    });
  }
  Value await_resume() { return std::move(*value_); }

 private:
  std::function<void(Callback)> start_;
  std::optional<Value> value_;
  Suspension suspension_;
};

// Awaits the callback that is passed to `start`, a named lambda.
template <class Value, class Start>
Pending<Value> result_of(const Start& start) {
  return Pending<Value>(start);
}

// Runs the tasks side by side, and gives their results in the order of arrival. Empties `tasks`.
template <class Value>
Pending<std::vector<Value>> when_all(std::vector<Async<Value>>& tasks) {
  struct Arrived {
    std::mutex mutex;
    std::vector<Value> values;
  };
  return Pending<std::vector<Value>>([&tasks](const std::function<void(std::vector<Value>)>& done) {
    std::vector<Async<Value>> own = std::move(tasks);
    if (own.empty()) return done({});
    const auto add = [arrived = std::make_shared<Arrived>(), count = own.size(),
                      done](Value value) {
      std::unique_lock lock(arrived->mutex);
      arrived->values.push_back(std::move(value));
      if (arrived->values.size() < count) return;
      lock.unlock();
      done(std::move(arrived->values));
    };
    for (Async<Value>& task : own) spawn(std::move(task), add);
  });
}

}  // namespace paxledger::client
