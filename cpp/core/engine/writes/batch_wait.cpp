#include "core/engine/writes/batch_wait.hpp"

#include <algorithm>

namespace paxledger::engine {

void BatchWait::on_proposed(Instant now) {
  proposed_at_ = now;
  answered_ = 0;
  queued_since_.reset();
  nearly_all_since_.reset();
  // This batch did not wait for clients, so it does not show whether a merge before it helped.
  if (!target_) merging_ = false;
  target_.reset();
}

void BatchWait::on_answered(std::size_t commands, Instant now) {
  answered_ += commands;
  answered_at_ = now;
  round_trip_ = now - proposed_at_;
}

void BatchWait::on_empty(bool in_flight) {
  queued_since_.reset();
  nearly_all_since_.reset();
  if (!in_flight) choose_target(0);
}

Instant BatchWait::leaves_at(std::size_t commands, std::size_t bytes, bool in_flight, Instant now) {
  if (!queued_since_) queued_since_ = now;
  if (commands >= kLargeCommands || bytes >= kLargeBytes) return now;
  const Duration most = std::min(longest_, 3 * round_trip_);
  if (in_flight) return *queued_since_ + most;
  choose_target(commands);
  if (commands >= *target_) return now;
  const Instant at_the_latest = answered_at_ + most;
  if (commands < *target_ - answered_ / 10) {
    nearly_all_since_.reset();
    return at_the_latest;
  }
  if (!nearly_all_since_) nearly_all_since_ = now;
  return std::min(*nearly_all_since_ + round_trip_ / 8, at_the_latest);
}

void BatchWait::choose_target(std::size_t queued) {
  if (target_) return;
  const bool is_one_group = 4 * queued < answered_;
  if (merging_) {
    merge_every_ = is_one_group ? 1 : std::min(2 * merge_every_, kMergeEveryMax);
    merge_in_ = merge_every_;
  }
  merging_ = !is_one_group && answered_ >= kGroupMin && --merge_in_ == 0;
  if (merging_) merge_in_ = merge_every_;
  target_ = is_one_group || merging_ ? queued + answered_ : 0;
}

void BatchWait::hash_into(StateHasher& hasher) const {
  const auto& [longest, proposed_at, answered_at, round_trip, answered, queued_since, target,
               nearly_all_since, merging, merge_every, merge_in] = *this;
  // Where nothing waits, nothing depends on the rest.
  if (longest == Duration::zero()) return;
  hasher.add(proposed_at, answered_at, round_trip.count(), answered, queued_since, target,
             nearly_all_since, merging, merge_every, merge_in);
}

}  // namespace paxledger::engine
