// A thread for work that no write waits for: hashing the state, snapshots, and removing old files.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

#include "base/result.hpp"

namespace paxledger::storage {

// Runs tasks in order. run() is thread-safe and does not wait. The watchdog knows the thread by its
// name.
class BackgroundThread {
 public:
  using Task = std::function<void()>;

  explicit BackgroundThread(const char* name, int niceness = 0);
  ~BackgroundThread();
  BackgroundThread(const BackgroundThread&) = delete;
  BackgroundThread& operator=(const BackgroundThread&) = delete;

  void run(Task task);
  [[nodiscard]] bool is_busy() const { return is_busy_; }
  // For the running task. Fails with shutting_down once stop() was called.
  Result<void> sleep(std::chrono::microseconds duration);
  // Abandons the running task. Waiting and later tasks never run. Idempotent.
  void stop();
  // Tells whether the caller runs in a BackgroundThread whose stop() was called.
  [[nodiscard]] static bool is_caller_stopping();

 private:
  void work(const char* name, int niceness);
  Task take();

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Task> tasks_;
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> is_busy_ = false;
  std::thread thread_;
};

}  // namespace paxledger::storage
