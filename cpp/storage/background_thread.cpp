#include "storage/background_thread.hpp"

#include <pthread.h>
#include <unistd.h>

#include <chrono>
#include <utility>

namespace paxledger::storage {
namespace {

// From one piece to the next, so that the log mostly finds disk and processor idle.
constexpr std::chrono::milliseconds kPieceInterval{4};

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
  if (thread_.joinable()) thread_.join();
}

// Empty if the thread must end.
BackgroundThread::Task BackgroundThread::take() {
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
  auto began = std::chrono::steady_clock::now();
  const Pace pace = [this, &began]() -> Result<void> {
    std::unique_lock lock(mutex_);
    changed_.wait_until(lock, began + kPieceInterval, [this] { return stopping_; });
    began = std::chrono::steady_clock::now();
    if (!stopping_) return {};
    return Error{ErrorCode::shutting_down, "the node stops"};
  };
  while (const Task task = take()) task(pace);
}

}  // namespace paxledger::storage
