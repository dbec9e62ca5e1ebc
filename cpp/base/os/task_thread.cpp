#include "base/os/task_thread.hpp"

#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <map>
#include <optional>
#include <utility>

#include "base/invariant.hpp"
#include "base/watchdog/watchdog.hpp"

namespace paxledger::os {

struct TaskThread::Queue {
  using Clock = std::chrono::steady_clock;

  explicit Queue(const Options& chosen) : options(chosen) {}

  [[nodiscard]] bool is_abandoned() const {
    return is_stopping && options.at_stop == AtStop::drop_tasks;
  }
  // Waits until a task is due. Returns an empty one if the thread must end.
  Task take();
  void work();

  static inline thread_local const Queue* of_caller = nullptr;

  const Options options;
  std::atomic<bool> is_busy = false;
  std::mutex mutex;  // guards what follows
  std::condition_variable changed;
  std::multimap<Clock::time_point, Task> tasks;  // by the time at which they are due
  bool has_started = false;
  std::atomic<bool> is_stopping = false;  // may be read without the mutex
  bool has_ended = false;
};

TaskThread::Task TaskThread::Queue::take() {
  const watchdog::Idle idle;
  std::unique_lock lock(mutex);
  for (;;) {
    changed.wait(lock, [this] { return is_stopping || !tasks.empty(); });
    if (tasks.empty() || is_abandoned()) {
      has_ended = true;
      return {};
    }
    const Clock::time_point due = tasks.begin()->first;
    if (is_stopping || due <= Clock::now()) return std::move(tasks.extract(tasks.begin()).mapped());
    changed.wait_until(lock, due);
  }
}

void TaskThread::Queue::work() {
  ::pthread_setname_np(::pthread_self(), options.name);
  if (options.niceness != 0) {
    [[maybe_unused]] const int result = ::nice(options.niceness);  // in Linux, of this thread only
  }
  of_caller = this;
  std::optional<watchdog::WatchedThread> watched;
  if (options.is_watched) watched.emplace(options.name);
  while (const Task task = take()) {
    is_busy = true;
    task();
    is_busy = false;
  }
  of_caller = nullptr;
}

TaskThread::TaskThread(const Options& options) : queue_(std::make_shared<Queue>(options)) {
  if (options.is_watched) start();
}

void TaskThread::start() {
  thread_ = std::thread([queue = queue_] { queue->work(); });
  queue_->has_started = true;
}

void TaskThread::post(Task task, Duration delay) {
  invariant(task != nullptr, "a task is not empty");
  std::unique_lock lock(queue_->mutex);
  if (queue_->has_ended && !queue_->is_abandoned()) {
    lock.unlock();
    return task();
  }
  if (!queue_->has_started && !queue_->has_ended) start();
  queue_->tasks.emplace(Queue::Clock::now() + delay, std::move(task));
  queue_->changed.notify_one();
}

bool TaskThread::is_busy() const {
  return queue_->is_busy;
}

void TaskThread::request_stop() {
  const std::lock_guard lock(queue_->mutex);
  queue_->is_stopping = true;
  if (!queue_->has_started) queue_->has_ended = true;
  queue_->changed.notify_one();
}

void TaskThread::stop() {
  invariant(!is_caller(), "a thread is not stopped by one of its tasks");
  request_stop();
  // If a watched thread hangs, the watchdog names that thread, and not the one that waits for it.
  std::optional<watchdog::Idle> idle;
  if (queue_->options.is_watched) idle.emplace();
  const std::lock_guard lock(join_mutex_);
  if (thread_.joinable()) thread_.join();
}

void TaskThread::stop_without_waiting() {
  request_stop();
  const std::lock_guard lock(join_mutex_);
  if (thread_.joinable()) thread_.detach();
}

Result<void> TaskThread::sleep(Duration duration) {
  const watchdog::Idle idle;
  std::unique_lock lock(queue_->mutex);
  const auto is_stopping = [this] { return queue_->is_stopping.load(); };
  if (!queue_->changed.wait_for(lock, duration, is_stopping)) return {};
  return Error{ErrorCode::shutting_down, "the node stops"};
}

bool TaskThread::is_caller() const {
  return Queue::of_caller == queue_.get();
}

bool TaskThread::is_caller_abandoned() {
  return Queue::of_caller != nullptr && Queue::of_caller->is_abandoned();
}

}  // namespace paxledger::os
