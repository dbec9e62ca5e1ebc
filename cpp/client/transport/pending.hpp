// Lets a coroutine (base/async.hpp) await calls that end with a callback, on whichever thread.
#pragma once

#include <coroutine>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/async.hpp"

namespace paxledger::client {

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
      const auto start = std::move(start_);  // The function may outlive this object.
      start([this](Value value) {
        value_.emplace(std::move(value));
        suspension_.end().resume();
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
