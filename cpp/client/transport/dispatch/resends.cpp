#include "client/transport/dispatch/resends.hpp"

#include <algorithm>
#include <utility>

namespace paxledger::client {
namespace {

using std::chrono::milliseconds;

// A copy of a read or of a small write makes work too.
constexpr std::size_t kCopyBytesMin = 1024;
// Two requests that a node leaves undone within this time are no accident.
constexpr Duration kRelapseWindow = std::chrono::seconds(10);
constexpr auto kBackoffMin = milliseconds(20);
constexpr auto kBackoffMax = milliseconds(500);
// Before a request leaves a silent node, measurements must show that no bytes are moving.
constexpr int kMeasurementsPerAttempt = 8;

// Returns the first of start + step, start + 2 * step, … that the last tick has not passed.
Clock::time_point next_in_series(Clock::time_point start, Duration step,
                                 Clock::time_point last_tick) {
  step = std::max<Duration>(step, kTickInterval);
  if (last_tick <= start) return start + step;
  const Duration since_step = (last_tick - start) % step;
  // A tick exactly at a timeout does not find it exceeded, so another must follow.
  return since_step == Duration::zero() ? last_tick : last_tick + (step - since_step);
}

}  // namespace

void Resends::note_sent(Request& request, Clock::time_point now) {
  request.phase = Phase::sent;
  request.since = request.advanced_at = now;
  request.serial = ++last_serial_;
  if (request.attempts++ == 0) request.first_sent = now;
  ++request.unanswered;
  request.answers.asked.set(request.endpoint);
}

void Resends::note_answer(const Request& request, std::size_t endpoint, Clock::time_point now) {
  // A poll waits beside the line, so its end says nothing about the requests in it.
  if (!is_sent_to(request, endpoint) || request.is_poll()) return;
  Line& line = lines_[endpoint];
  line.last_answered = {request.serial, now};
  if (!line.oldest_answered || request.serial < line.oldest_answered->serial)
    line.oldest_answered = line.last_answered;
}

Resends::Blame Resends::note_result(const Request& request, std::size_t endpoint,
                                    const Links& links, Clock::time_point now) {
  Line& serving = lines_[endpoint];
  if (request.is_write()) serving.written_at = now;
  // A poll may have changed its node long ago, and the check of that node has judged it then.
  if (!is_sent_to(request, endpoint) || request.is_poll()) return Blame::none;
  if (request.is_write()) serving.newest_written = std::max(serving.newest_written, request.serial);

  const std::size_t failed = request.silent_endpoint.value_or(endpoint);
  if (failed == endpoint || links[failed].is_down()) return Blame::none;
  Line& line = lines_[failed];
  const auto before = std::exchange(line.replaced_at, now);
  const bool is_relapse = before && *before <= request.first_sent && now - *before < kRelapseWindow;
  const bool is_silent = links[failed].backlog.last_reply < request.since;
  const bool does_no_writes =
      request.is_write() && line.written_at < request.since - request.attempt_timeout / 2;
  if (!is_silent && !does_no_writes) return is_relapse ? Blame::avoid : Blame::none;
  // If the request had a short deadline, the node may only be slow.
  return request.attempt_timeout >= attempt_timeout_ ? Blame::suspect : Blame::avoid;
}

void Resends::advance(Request& request) const {
  if (request.phase != Phase::sent) return;
  const std::optional<Answered>& oldest = lines_[request.endpoint].oldest_answered;
  if (oldest && oldest->serial < request.serial)
    request.advanced_at = std::max(request.advanced_at, oldest->at);
}

void Resends::end_tick() {
  for (Line& line : lines_) line.oldest_answered.reset();
}

// Whether later requests have passed this one, so that a slow link does not explain its wait.
// Writes keep their order. A read may be passed while it is worked on, but not once it is overdue.
bool Resends::is_overtaken(const Request& request) const {
  const Line& line = lines_[request.endpoint];
  if (request.is_write()) return line.newest_written > request.serial;
  return line.last_answered.serial > request.serial &&
         line.last_answered.at - request.advanced_at > request.attempt_timeout;
}

bool Resends::takes_too_long(const Request& request, const Link& link,
                             Clock::time_point now) const {
  if (request.only_endpoint) return false;
  const auto waited = now - request.since;
  if (request.phase == Phase::queued) {
    const bool is_stuck = !link.is_up() || link.is_suspect(now) || link.cluster.holds_any();
    return is_stuck && waited > request.attempt_timeout;
  }
  if (request.phase != Phase::sent || request.is_admin()) return false;
  if (!link.is_suspect(now) && !is_overtaken(request) &&
      link.transfer.is_on_its_way(request, link.backlog, now))
    return false;
  const std::size_t rounds = (std::max(request.unanswered, 1U) - 1) / lines_.size();
  const auto timeout = request.attempt_timeout * (1 << std::min<std::size_t>(rounds, 5));
  return now - request.advanced_at > timeout || waited > kBusyNodeFactor * timeout;
}

// An overloaded cluster must not get everything twice. Of the requests that a node may still
// answer, one packet's bytes go to another node per attempt_timeout; the rest once it is suspect.
bool Resends::may_copy(const Request& request, const Link& link, Clock::time_point now) {
  if (request.phase != Phase::sent || link.is_suspect(now)) return true;
  if (now - copies_since_ >= attempt_timeout_) {
    copies_since_ = now;
    copied_bytes_ = 0;
  }
  if (copied_bytes_ >= wire::kClientPacketBytesGoal) return false;
  copied_bytes_ += std::max(request.command_bytes(), kCopyBytesMin);
  return true;
}

void Resends::back_off(Request& request, Prng& prng, Clock::time_point now) {
  const auto longest =
      std::min<milliseconds>(kBackoffMin * (1 << std::min(request.backoffs, 5u)), kBackoffMax);
  const auto half = static_cast<std::uint64_t>(longest.count() / 2);
  ++request.backoffs;
  request.refusals = 0;
  request.phase = Phase::backing_off;
  request.resume_at = now + milliseconds(static_cast<std::int64_t>(prng.between(half, 2 * half)));
}

Clock::time_point Resends::next_tick_for(const Request& request, Clock::time_point last_tick) {
  if (request.phase == Phase::backing_off) return request.resume_at;
  const Duration timeout = request.attempt_timeout;
  const bool may_leave_silent_node = request.phase == Phase::sent && !request.only_endpoint;
  if (!may_leave_silent_node) return next_in_series(request.since, timeout, last_tick);

  const Clock::time_point measurement =
      next_in_series(request.since, timeout / kMeasurementsPerAttempt, last_tick);
  const Clock::time_point end_of_wait = next_in_series(request.advanced_at, timeout, last_tick);
  return std::min(measurement, end_of_wait);
}

}  // namespace paxledger::client
