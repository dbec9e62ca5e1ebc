// When a dispatcher needs its next tick.
//
// A process can have thousands of clients, which all wait when a node stalls. If waiting took much
// processor time, they would read their answers late, and so keep each other waiting.
#include <algorithm>

#include "client/transport/dispatcher.hpp"

namespace paxledger::client {

Clock::time_point Dispatcher::next_tick() const {
  constexpr std::size_t kRequestsToLookAt = 16;
  const Clock::time_point soon = ticked_at_ + kTickInterval;
  if (requests_.size() > kRequestsToLookAt) return soon;
  Clock::time_point due = move_ ? move_->until : survey_.at;
  if (race_ && !race_->has_rival_started) due = std::min(due, race_->rival_starts_at);
  for (const auto& [id, request] : requests_) {
    due = std::min({due, request.deadline, next_tick_for(request)});
  }
  for (const Link& link : links_) {
    if (link.check_failed) return soon;
    if (!link.polls.empty() && !link.is_checking) due = std::min(due, link.check_at);
  }
  return std::max(due, soon);
}

Clock::time_point Dispatcher::next_tick_for(const Request& request) const {
  if (request.phase == Phase::backing_off) return request.resume_at;
  if (request.phase == Phase::needs_session) {
    return session_state_ == SessionState::opening ? kNever : ticked_at_;
  }
  // Before a request leaves a silent node, measurements must show that no bytes are moving.
  constexpr int kMeasurementsPerAttempt = 8;
  const bool may_leave_silent_node = request.phase == Phase::sent && !request.only_endpoint;
  if (!may_leave_silent_node) return next_in_series(request.since, request.attempt_timeout);

  const Clock::time_point measurement =
      next_in_series(request.since, request.attempt_timeout / kMeasurementsPerAttempt);
  const Clock::time_point end_of_wait =
      next_in_series(request.advanced_at, request.attempt_timeout);
  return std::min(measurement, end_of_wait);
}

Clock::time_point Dispatcher::next_in_series(Clock::time_point start, Duration step) const {
  step = std::max<Duration>(step, kTickInterval);
  if (ticked_at_ <= start) return start + step;
  const Duration since_step = (ticked_at_ - start) % step;
  // A tick exactly at a timeout does not find it exceeded, so another must follow.
  return since_step == Duration::zero() ? ticked_at_ : ticked_at_ + (step - since_step);
}

}  // namespace paxledger::client
