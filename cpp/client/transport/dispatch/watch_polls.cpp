#include "client/transport/dispatch/watch_polls.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace paxledger::client {
namespace {

using std::chrono::milliseconds;

// All pulses have this id, far above those of requests.
constexpr std::uint64_t kPulseId = std::uint64_t{1} << 59;
constexpr Duration kPulseLateAfter = milliseconds(200);
constexpr Duration kSweepPause = std::chrono::seconds(1);
constexpr Duration kPulseRenewal = std::chrono::minutes(2);

// A check gets less time if the node has missed a pulse already.
struct CheckTimes {
  Duration lead;         // from its beginning to the end of Options::watch_failover
  int attempt_timeouts;  // its longest duration
};
constexpr CheckTimes kWithoutPulses{milliseconds(2000), 3};
constexpr CheckTimes kAfterPulse{milliseconds(1100), 2};

// The time is rounded down, so that one wake-up serves many clients of a process.
Clock::time_point rounded(Clock::time_point time) {
  return time - time.time_since_epoch() % milliseconds(20);
}

kv::KeyRange polled_range(const Body& poll) {
  if (const auto* const watch = std::get_if<wire::WatchRequest>(&poll)) return watch->query.range;
  return kv::KeyRange::of_prefix(std::get<wire::MessagesRequest>(poll).query.key_prefix());
}

// Precondition: the reply answers a poll.
bool is_empty_page(const wire::ClientReply& reply) {
  if (const auto* const changes = std::get_if<wire::ChangesReply>(&reply))
    return changes->page.changes.empty();
  const auto* const value = std::get_if<wire::ValueReply>(&reply);
  return value != nullptr && value->code == ErrorCode::ok && !kv::has_messages(value->value.view());
}

}  // namespace

void WatchPolls::park(RequestTable::Entry poll, Clock::time_point now) {
  if (polls_.empty() && check_at_ < now) {
    check_at_ = now + failover_ - kWithoutPulses.lead;
    expects_pulse_ = false;
  }
  if (expects_pulse_ && now >= renews_pulses_at_) ask_for_pulses(now);
  polls_.insert(std::move(poll));
}

std::vector<std::uint64_t> WatchPolls::due_by(Clock::time_point time) const {
  return polls_.ids_where([time](const Request& poll) { return poll.deadline <= time; });
}

std::optional<Request> WatchPolls::tick(std::size_t endpoint, Clock::time_point now) {
  if (polls_.empty() || is_checking_ || now < check_at_) return std::nullopt;
  const CheckTimes times = std::exchange(expects_pulse_, false) ? kAfterPulse : kWithoutPulses;
  check_at_ = rounded(now + failover_ - kWithoutPulses.lead);
  // A short wait needs no pulses, so the first check asks for them.
  if (renews_pulses_at_ != kNever) ask_for_pulses(now);
  is_checking_ = true;
  has_received_during_check_ = false;

  // The check uses the range of any poll, because the user has the right to watch that. If the user
  // was removed, the check fails, and the watches end too.
  Request check;
  check.body = wire::WatchRequest{.query = {polled_range(polls_.begin()->second.body)}};
  check.only_endpoint = endpoint;
  check.deadline = now + times.attempt_timeouts * attempt_timeout_;
  check.done = [this](const Ended& ended) { end_check(ended.reply); };
  return check;
}

void WatchPolls::end_check(const wire::ClientReply& reply) {
  const auto* const failed = std::get_if<wire::ValueReply>(&reply);
  // A reply that is still arriving, or a busy node, is no reason to leave.
  has_failed_ = failed != nullptr && failed->code != ErrorCode::overloaded &&
                (failed->code != ErrorCode::timeout || !has_received_during_check_);
  is_checking_ = false;
}

Clock::time_point WatchPolls::next_tick() const {
  if (has_failed_) return Clock::time_point::min();
  return polls_.empty() || is_checking_ ? kNever : check_at_;
}

bool WatchPolls::take_failure() {
  return std::exchange(has_failed_, false);
}

void WatchPolls::ask_for_pulses(Clock::time_point now) {
  const Duration interval = failover_ - kAfterPulse.lead - kPulseLateAfter;
  const Duration budget = 2 * kPulseRenewal + interval;
  unsent_ = {kPulseId, static_cast<std::uint32_t>(budget / milliseconds(1)), "pulse",
             std::to_string(interval / milliseconds(1))};
  renews_pulses_at_ = now + kPulseRenewal;
}

bool WatchPolls::is_pulse(std::uint64_t id) {
  return id == kPulseId;
}

bool WatchPolls::take_pulse(ErrorCode code, Clock::time_point now) {
  // Nodes before 0.5 do not know the request.
  if (code == ErrorCode::bad_request || code == ErrorCode::unauthorized) renews_pulses_at_ = kNever;
  if (code != ErrorCode::ok) return false;
  check_at_ = now + failover_ - kAfterPulse.lead;
  expects_pulse_ = true;
  has_received_during_check_ = true;
  return true;
}

// A node ends a long wait without changes only after a majority has confirmed that, which is as
// good as a check. So with a `watch_failover` above the waits, a client needs neither checks nor
// pulses.
bool WatchPolls::take_page(const wire::ClientReply& reply, Clock::time_point now) {
  const Request* const poll = polls_.empty() ? nullptr : polls_.find(wire::id_of(reply));
  if (poll == nullptr || !is_empty_page(reply)) return false;
  const milliseconds wait = wait_of(poll->body).value_or(milliseconds(0));
  if (failover_ <= wait || now - poll->since < wait * 9 / 10) return false;
  check_at_ = std::max(check_at_, now + failover_ - kWithoutPulses.lead);
  // The check would also have found the polls whose answer is lost.
  if (now - swept_at_ < kSweepPause) return false;
  swept_at_ = now;
  return true;
}

void WatchPolls::forget_connection() {
  unsent_.reset();
  renews_pulses_at_ = {};
}

}  // namespace paxledger::client
