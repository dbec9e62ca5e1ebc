#include "client/transport/background.hpp"

namespace paxledger::client {

void Background::after(Duration delay, std::function<void()> task) {
  if (!timers_) timers_ = host_->start_timers();
  timers_->post(
      [this, task = std::move(task)] {
        const auto held = lock();
        task();
      },
      delay);
}

std::vector<LeaseId> Background::begin_close() {
  const auto held = lock();
  if (std::exchange(client_, nullptr) == nullptr) return {};
  return renewals_.close();
}

// After begin_close() nobody starts the timers.
void Background::stop() {
  if (timers_) timers_->stop();
}

void Waiters::add(std::function<void()> waiter, std::size_t most) {
  waiters_.push_back(std::move(waiter));
  if (waiters_.size() <= most) return;
  const auto oldest = std::move(waiters_.front());
  waiters_.erase(waiters_.begin());
  oldest();
}

void Waiters::wake() {
  for (const auto& waiter : std::exchange(waiters_, {})) waiter();
}

}  // namespace paxledger::client
