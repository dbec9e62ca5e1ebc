#include "disk/storage/disk/background_thread.hpp"

#include <pthread.h>
#include <unistd.h>

#include <chrono>
#include <utility>

#include "base/watchdog/watchdog.hpp"

namespace paxledger::storage {
namespace {

thread_local const BackgroundThread* calling_thread = nullptr;

}  // namespace

BackgroundThread::BackgroundThread(const char* name, int niceness)
    : thread_([this, name, niceness] { work(name, niceness); }) {}

BackgroundThread::~BackgroundThread() {
  stop();
}

void BackgroundThread::run(Task task) {
  const std::lock_guard lock(mutex_);
  tasks_.push_back(std::move(task));
  changed_.notify_one();
}

void BackgroundThread::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  const watchdog::Idle idle;
  if (thread_.joinable()) thread_.join();
}

bool BackgroundThread::is_caller_stopping() {
  return calling_thread != nullptr && calling_thread->stopping_;
}

Result<void> BackgroundThread::sleep(std::chrono::microseconds duration) {
  const watchdog::Idle idle;
  std::unique_lock lock(mutex_);
  if (!changed_.wait_for(lock, duration, [this] { return stopping_.load(); })) return {};
  return Error{ErrorCode::shutting_down, "the node stops"};
}

// Empty if the thread must end.
BackgroundThread::Task BackgroundThread::take() {
  const watchdog::Idle idle;
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return stopping_ || !tasks_.empty(); });
  if (stopping_) return {};
  Task task = std::move(tasks_.front());
  tasks_.pop_front();
  return task;
}

void BackgroundThread::work(const char* name, int niceness) {
  ::pthread_setname_np(::pthread_self(), name);
  [[maybe_unused]] const int result = ::nice(niceness);  // in Linux, of this thread only
  calling_thread = this;
  const watchdog::WatchedThread watched(name);
  while (const Task task = take()) {
    is_busy_ = true;
    task();
    is_busy_ = false;
  }
}

}  // namespace paxledger::storage
