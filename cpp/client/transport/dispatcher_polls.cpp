// Polls of watches, which wait at their node for many seconds.
//
// They are kept apart, so that thousands of them cost the other requests nothing. Their silence
// says nothing about the node. So the client asks the node for pulses (docs/decisions/0100).
// Without a pulse, one small linearizable request checks the node. If that fails, all polls go to
// the next.
#include <algorithm>

#include "client/transport/dispatcher.hpp"

namespace paxledger::client {
namespace {

using std::chrono::milliseconds;

// All pulses have this id, far above those of requests.
constexpr std::uint64_t kPulseId = std::uint64_t{1} << 59;
constexpr Duration kPulseLateAfter = milliseconds(200);
constexpr Duration kSweepPause = std::chrono::seconds(1);
constexpr Duration kPulseRenewal = std::chrono::minutes(2);

// A check begins `lead` before the end of Options::watch_failover, and may take so many attempt
// timeouts. It gets fewer if the node has missed a pulse already.
struct CheckTimes {
  Duration lead;
  int attempt_timeouts;
};
constexpr CheckTimes kWithoutPulses{milliseconds(2000), 3};
constexpr CheckTimes kAfterPulse{milliseconds(1100), 2};

// The time is rounded down, so that one wake-up serves many clients of a process.
Clock::time_point rounded(Clock::time_point time) {
  return time - time.time_since_epoch() % milliseconds(20);
}

}  // namespace

void Dispatcher::park(std::size_t endpoint, std::uint64_t id, Clock::time_point now) {
  Link& link = links_[endpoint];
  if (link.polls.empty() && link.check_at < now) {
    link.check_at = now + options_.watch_failover - kWithoutPulses.lead;
    link.expects_pulse = false;
  }
  if (link.expects_pulse && now >= link.renews_pulses_at) ask_for_pulses(link, now);
  --link.sent;
  link.polls.insert(requests_.extract(id));
}

void Dispatcher::unpark(std::size_t endpoint, std::uint64_t id) {
  auto poll = links_[endpoint].polls.extract(id);
  if (!poll) return;
  ++links_[endpoint].sent;
  requests_.insert(std::move(poll));
}

std::vector<std::uint64_t> Dispatcher::unpark_all(std::size_t endpoint, Clock::time_point due_by) {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, poll] : links_[endpoint].polls) {
    if (poll.deadline <= due_by) ids.push_back(id);
  }
  std::ranges::sort(ids);
  for (const std::uint64_t id : ids) unpark(endpoint, id);
  return ids;
}

bool Dispatcher::has_polls() const {
  return std::ranges::any_of(links_, [](const Link& link) { return !link.polls.empty(); });
}

void Dispatcher::tend_polls(std::size_t endpoint, Clock::time_point now) {
  Link& link = links_[endpoint];
  if (std::exchange(link.check_failed, false)) {
    suspect(endpoint, now);
    avoid(endpoint, now);
    for (const std::uint64_t id : unpark_all(endpoint)) {
      if (requests_.contains(id)) try_next_node(id, now);
    }
  }
  if (link.polls.empty() || link.is_checking || now < link.check_at) return;
  const CheckTimes times = std::exchange(link.expects_pulse, false) ? kAfterPulse : kWithoutPulses;
  link.check_at = rounded(now + options_.watch_failover - kWithoutPulses.lead);
  // A short wait needs no pulses, so the first check asks for them.
  if (link.renews_pulses_at != kNever) ask_for_pulses(link, now);
  link.is_checking = true;
  // The check uses the range of any poll, because the user has the right to watch that. If the user
  // was removed, the check fails, and the watches end too.
  const kv::KeyRange& range =
      std::get<wire::WatchRequest>(link.polls.begin()->second.body).query.range;
  Request check;
  check.body = wire::WatchRequest{.query = {range}};
  check.only_endpoint = endpoint;
  check.deadline = now + times.attempt_timeouts * options_.attempt_timeout;
  check.done = [&link](const Ended& ended) {
    const auto* const failed = std::get_if<wire::ValueReply>(&ended.reply);
    // A reply that is still arriving, or a busy node, is no reason to leave.
    link.check_failed = failed != nullptr && failed->code != ErrorCode::overloaded &&
                        (failed->code != ErrorCode::timeout || !link.received_during_check);
    link.is_checking = false;
  };
  link.received_during_check = false;
  unpark_all(endpoint, now);  // tick() then ends those whose deadline has passed.
  submit(std::move(check), now);
}

void Dispatcher::ask_for_pulses(Link& link, Clock::time_point now) const {
  const Duration interval = options_.watch_failover - kAfterPulse.lead - kPulseLateAfter;
  const Duration budget = 2 * kPulseRenewal + interval;
  link.pulse_request = {kPulseId, static_cast<std::uint32_t>(budget / milliseconds(1)), "pulse",
                        std::to_string(interval / milliseconds(1))};
  link.renews_pulses_at = now + kPulseRenewal;
}

bool Dispatcher::take_pulse(std::size_t endpoint, const wire::ValueReply& reply,
                            Clock::time_point now) {
  if (reply.id != kPulseId) return false;
  Link& link = links_[endpoint];
  // Nodes before 0.5 do not know the request.
  if (reply.code == ErrorCode::bad_request || reply.code == ErrorCode::unauthorized)
    link.renews_pulses_at = kNever;
  if (reply.code != ErrorCode::ok) return true;
  link.check_at = now + options_.watch_failover - kAfterPulse.lead;
  link.expects_pulse = true;
  link.received_during_check = true;
  unpark_all(endpoint, now);  // tick() then ends those whose deadline has passed.
  return true;
}

// A node ends a long wait without changes only after a majority has confirmed that, which is as
// good as a check. So with a `watch_failover` above the waits, a client needs neither checks nor
// pulses.
void Dispatcher::postpone_check(std::size_t endpoint, const wire::ChangesReply& reply,
                                Clock::time_point now) {
  Link& link = links_[endpoint];
  const auto found = link.polls.find(reply.id);
  if (found == link.polls.end() || !reply.page.changes.empty()) return;
  const Request& poll = found->second;
  const milliseconds wait(std::get<wire::WatchRequest>(poll.body).wait_ms);
  if (options_.watch_failover <= wait || now - poll.since < wait * 9 / 10) return;
  link.check_at = std::max(link.check_at, now + options_.watch_failover - kWithoutPulses.lead);
  // The check would also have found the polls whose answer is lost.
  if (now - link.swept_at < kSweepPause) return;
  link.swept_at = now;
  unpark_all(endpoint, now);  // tick() then ends those whose deadline has passed.
}

}  // namespace paxledger::client
