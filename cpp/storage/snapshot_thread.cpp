#include "storage/snapshot_thread.hpp"

#include <pthread.h>
#include <unistd.h>

#include <chrono>
#include <utility>

namespace paxledger::storage {
namespace {

// A tenth of a busy processor. With less, the history could grow faster than it is pruned.
constexpr int kSnapshotNiceness = 10;
// After each piece, so that the log finds the disk idle.
constexpr std::chrono::milliseconds kSnapshotPause{1};

}  // namespace

SnapshotThread::SnapshotThread() : thread_([this] { work(); }) {}

SnapshotThread::~SnapshotThread() {
  stop();
}

void SnapshotThread::run(Task task) {
  const std::lock_guard lock(mutex_);
  tasks_.push_back(std::move(task));
  changed_.notify_one();
}

void SnapshotThread::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

// Empty if the thread must end.
SnapshotThread::Task SnapshotThread::take() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return stopping_ || !tasks_.empty(); });
  if (stopping_) return {};
  Task task = std::move(tasks_.front());
  tasks_.pop_front();
  return task;
}

void SnapshotThread::work() {
  ::pthread_setname_np(::pthread_self(), "snapshots");
  [[maybe_unused]] const int niceness = ::nice(kSnapshotNiceness);  // in Linux, of this thread only
  const Pace pace = [this]() -> Result<void> {
    std::unique_lock lock(mutex_);
    if (!changed_.wait_for(lock, kSnapshotPause, [this] { return stopping_; })) return {};
    return Error{ErrorCode::shutting_down, "the node stops"};
  };
  while (const Task task = take()) task(pace);
}

}  // namespace paxledger::storage
