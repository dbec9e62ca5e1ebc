#include "paxledger/pending_writes.hpp"

#include <algorithm>
#include <utility>

namespace paxledger {
namespace {

// Only the first unseen failure is reported, so later ones need not all be kept.
constexpr std::size_t kFailuresKeptMax = 4096;

}  // namespace

PendingWrites::Ticket PendingWrites::begin() {
  const std::lock_guard lock(mutex_);
  running_.emplace_hint(running_.end(), ++last_, std::this_thread::get_id());
  return last_;
}

void PendingWrites::end(Ticket ticket, Failure failure) {
  const std::lock_guard lock(mutex_);
  running_.erase(ticket);
  while (!failures_.empty() && *failures_.front().is_seen) failures_.pop_front();
  if (failure.error && failures_.size() < kFailuresKeptMax) failures_.push_back(std::move(failure));
  ended_.notify_all();
}

void PendingWrites::await_all() {
  std::unique_lock lock(mutex_);
  const Ticket last = last_;
  ended_.wait(lock, [&] { return running_.empty() || running_.begin()->first > last; });
}

void PendingWrites::await_those_of(std::thread::id thread) {
  std::unique_lock lock(mutex_);
  const Ticket last = last_;
  const auto is_awaited = [&](const auto& write) {
    return write.first <= last && write.second == thread;
  };
  ended_.wait(lock, [&] { return std::ranges::none_of(running_, is_awaited); });
}

std::exception_ptr PendingWrites::take_unseen_failure() {
  const std::lock_guard lock(mutex_);
  for (const Failure& failure : std::exchange(failures_, {})) {
    if (!*failure.is_seen) return failure.error;
  }
  return nullptr;
}

}  // namespace paxledger
