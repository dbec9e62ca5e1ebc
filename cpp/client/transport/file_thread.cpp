#include "client/transport/file_thread.hpp"

#include <pthread.h>

#include <utility>

#include "base/invariant.hpp"

namespace paxledger::client {

void FileThread::post(std::function<void()> task, Duration delay) {
  std::unique_lock lock(mutex_);
  if (stopped_) {
    lock.unlock();
    return task();
  }
  if (!started_) thread_ = std::thread([this] { run(); });
  started_ = true;
  tasks_.emplace(std::chrono::steady_clock::now() + delay, std::move(task));
  changed_.notify_one();
}

void FileThread::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    if (!started_) stopped_ = true;
    changed_.notify_one();
  }
  const std::lock_guard lock(join_mutex_);
  if (!thread_.joinable()) return;
  invariant(thread_.get_id() != std::this_thread::get_id(),
            "a client is not closed from one of its callbacks");
  thread_.join();
}

void FileThread::run() {
  ::pthread_setname_np(::pthread_self(), name_);
  std::unique_lock lock(mutex_);
  while (!stopping_ || !tasks_.empty()) {
    if (tasks_.empty()) {
      changed_.wait(lock);
    } else if (const auto due = tasks_.begin()->first;
               !stopping_ && std::chrono::steady_clock::now() < due) {
      changed_.wait_until(lock, due);
    } else {
      auto task = std::move(tasks_.extract(tasks_.begin()).mapped());
      lock.unlock();
      std::exchange(task, nullptr)();
      lock.lock();
    }
  }
  stopped_ = true;
}

}  // namespace paxledger::client
