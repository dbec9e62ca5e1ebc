// Runs tasks one at a time, each after its delay.
#pragma once

#include <functional>

#include "base/time.hpp"

namespace paxledger::client {

// Invariant: every task runs once, in the order in which they are due. Once stop() has begun,
// delays do not count. Once it has ended, tasks run in the caller of post().
class TaskQueue {
 public:
  virtual ~TaskQueue() = default;

  virtual void post(std::function<void()> task, Duration delay) = 0;
  // Waits for all tasks. It may be called again, but not from a task.
  virtual void stop() = 0;
};

}  // namespace paxledger::client
