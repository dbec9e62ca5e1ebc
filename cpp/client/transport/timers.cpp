#include "client/transport/timers.hpp"

#include <utility>

#include "base/invariant.hpp"

namespace paxledger::client {

Timers::Timers(std::shared_ptr<IoLoop> loop)
    : loop_(std::move(loop)), job_(loop_->add([this] { return take_turn(); })) {}

void Timers::post(std::function<void()> task, Duration delay) {
  std::unique_lock lock(mutex_);
  if (is_stopped_) {
    lock.unlock();
    return task();
  }
  const Clock::time_point due = Clock::now() + delay;
  tasks_.emplace(due, std::move(task));
  if (loop_) loop_->run_by(job_, due);
}

void Timers::stop() {
  const std::lock_guard stopping(stop_mutex_);
  std::unique_lock lock(mutex_);
  if (is_stopped_) return;
  const std::shared_ptr<IoLoop> loop = std::exchange(loop_, nullptr);
  lock.unlock();
  invariant(!loop->is_run_by_caller(job_), "a client is not closed from one of its callbacks");
  loop->remove(job_);
  lock.lock();
  run_tasks(lock, kNever);
  is_stopped_ = true;
}

Clock::time_point Timers::take_turn() {
  std::unique_lock lock(mutex_);
  run_tasks(lock, Clock::now());
  return tasks_.empty() ? kNever : tasks_.begin()->first;
}

void Timers::run_tasks(std::unique_lock<std::mutex>& lock, Clock::time_point due_by) {
  while (!tasks_.empty() && tasks_.begin()->first <= due_by) {
    auto task = std::move(tasks_.extract(tasks_.begin()).mapped());
    lock.unlock();
    std::exchange(task, nullptr)();
    lock.lock();
  }
}

}  // namespace paxledger::client
