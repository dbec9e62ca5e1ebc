// A thread with a queue of tasks, for work that an event loop must not wait for.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>

#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::os {

// All functions are thread-safe. Guarantees:
//  1. Tasks run one at a time, in the order in which they are due. post() never waits for another
//     task.
//  2. A task that has run is destroyed before the next one begins, and without a lock.
//  3. Once stop() has returned, the thread has ended. AtStop says what becomes of the other tasks.
// A forked child lacks the thread, so it must neither use nor destroy this object.
class TaskThread {
 public:
  using Task = std::function<void()>;

  enum class AtStop : std::uint8_t {
    // Waiting tasks run without their delays. After stop(), a task runs in the caller of post().
    run_tasks,
    // Waiting and later tasks never run.
    drop_tasks,
  };

  struct Options {
    const char* name = "";  // a literal of at most 15 characters
    AtStop at_stop = AtStop::run_tasks;
    // A watched thread starts at once, so that the watchdog lists it. Any other starts with its
    // first task, which it may never get.
    bool is_watched = false;
    int niceness = 0;  // added to that of the process
  };

  explicit TaskThread(const Options& options);
  ~TaskThread() { stop(); }
  TaskThread(const TaskThread&) = delete;
  TaskThread& operator=(const TaskThread&) = delete;

  void post(Task task, Duration delay = {});
  // Tells whether a task runs.
  [[nodiscard]] bool is_busy() const;

  // Waits for the end of the thread. It may be called again, but not from a task.
  void stop();
  // Like stop(), but does not wait, for a task may hang. The tasks must own all that they use.
  void stop_without_waiting();

  // Pauses the running task. Fails with shutting_down once the thread is told to stop.
  Result<void> sleep(Duration duration);
  // Tells whether the caller is one of this thread's tasks.
  [[nodiscard]] bool is_caller() const;
  // Tells whether the caller is a task of any thread that is told to stop and drops its tasks. Such
  // a task should give up.
  [[nodiscard]] static bool is_caller_abandoned();

 private:
  struct Queue;

  void start();
  void request_stop();

  const std::shared_ptr<Queue> queue_;  // shared with the thread, which may outlive this object
  std::mutex join_mutex_;
  std::thread thread_;  // started under the queue's mutex, and joined under join_mutex_
};

// The options for work of a node that a restart does again, such as a snapshot.
[[nodiscard]] constexpr TaskThread::Options background_work(const char* name, int niceness = 0) {
  return {name, TaskThread::AtStop::drop_tasks, true, niceness};
}

}  // namespace paxledger::os
