// When a request without an answer goes to the next node, and when the client follows it there.
//
// Each request has its own timer. Answers to requests that were sent after it never restart that
// timer, so a lost request costs one attempt_timeout, whatever traffic follows it. Three rules
// keep a slow node or link from getting a flood of copies:
//
//  1. A request that stands in line waits while the line moves: an answer to an earlier request
//     restarts its timer, up to kBusyNodeFactor timeouts in all.
//  2. The timeout doubles after each round in which no node has answered the request.
//  3. All copies share a budget of bytes.
//
// A node can answer small requests and still get no write done, as behind a wrong MTU. So the
// client judges a node by the requests that another node had to finish (docs/decisions/0104).
#include <algorithm>
#include <utility>

#include "client/transport/dispatcher.hpp"

namespace paxledger::client {
namespace {

// A copy of a read or of a small write makes work too.
constexpr std::size_t kCopyBytesMin = 1024;
// Two requests that a node leaves undone within this time are no accident.
constexpr Duration kRelapseWindow = std::chrono::seconds(10);
// The time doubles if the node fails again soon after it.
constexpr Duration kAvoidTime = std::chrono::seconds(10);
constexpr int kAvoidDoublingsMax = 5;
constexpr Duration kForgivenAfter = std::chrono::minutes(2);

}  // namespace

void Dispatcher::note_answer(const Request& request, std::size_t endpoint, Clock::time_point now) {
  // A poll waits beside the line, so its end says nothing about the requests in it.
  if (request.phase != Phase::sent || request.endpoint != endpoint || request.is_poll()) return;
  Link& link = links_[endpoint];
  link.last_answered = {request.serial, now};
  if (!link.oldest_answered || request.serial < link.oldest_answered->serial)
    link.oldest_answered = link.last_answered;
}

// Applies rule 1. Each tick calls it for every request, so that an answer need not visit them all.
void Dispatcher::advance(Request& request) const {
  if (request.phase != Phase::sent) return;
  const std::optional<Answered>& oldest = links_[request.endpoint].oldest_answered;
  if (oldest && oldest->serial < request.serial)
    request.advanced_at = std::max(request.advanced_at, oldest->at);
}

// Whether later requests have passed this one, so that a slow link does not explain its wait.
// Writes keep their order. A read may be passed while it is worked on, but not once it is overdue.
bool Dispatcher::is_overtaken(const Request& request) const {
  const Link& link = links_[request.endpoint];
  if (request.is_write()) return link.newest_written > request.serial;
  return link.last_answered.serial > request.serial &&
         link.last_answered.at - request.advanced_at > request.attempt_timeout;
}

bool Dispatcher::takes_too_long(const Request& request, Clock::time_point now) const {
  if (request.only_endpoint) return false;
  const Link& link = links_[request.endpoint];
  const auto waited = now - request.since;
  if (request.phase == Phase::queued) {
    const bool is_stuck =
        link.state != LinkState::up || now < link.suspect_until || !link.inquiry.held.empty();
    return is_stuck && waited > request.attempt_timeout;
  }
  if (request.phase != Phase::sent || request.is_admin()) return false;
  if (now >= link.suspect_until && !is_overtaken(request) && is_on_its_way(request, now))
    return false;
  const std::size_t rounds = (std::max(request.unanswered, 1U) - 1) / links_.size();
  const auto timeout = request.attempt_timeout * (1 << std::min<std::size_t>(rounds, 5));
  return now - request.advanced_at > timeout || waited > kBusyNodeFactor * timeout;
}

// An overloaded cluster must not get everything twice. Of the requests that a node may still
// answer, one packet's bytes go to another node per attempt_timeout; the rest once it is suspect.
bool Dispatcher::may_copy(const Request& request, Clock::time_point now) {
  if (request.phase != Phase::sent || now < links_[request.endpoint].suspect_until) return true;
  if (now - copies_since_ >= options_.attempt_timeout) {
    copies_since_ = now;
    copied_bytes_ = 0;
  }
  if (copied_bytes_ >= wire::kClientPacketBytesGoal) return false;
  copied_bytes_ += std::max(request.command_bytes(), kCopyBytesMin);
  return true;
}

// The node has given the result. If it did so in place of another, the client leaves that other
// node, unless it is merely slow or has lost only this request.
void Dispatcher::note_result(const Request& request, std::size_t endpoint, Clock::time_point now) {
  Link& serving = links_[endpoint];
  if (request.is_write()) serving.written_at = now;
  // A poll may have changed its node long ago, and the check of that node has judged it then.
  if (request.phase != Phase::sent || request.endpoint != endpoint || request.is_poll()) return;
  if (request.is_write()) serving.newest_written = std::max(serving.newest_written, request.serial);

  const std::size_t failed = request.silent_endpoint.value_or(endpoint);
  Link& link = links_[failed];
  if (failed == endpoint || link.state == LinkState::down) return;
  const auto before = std::exchange(link.replaced_at, now);
  const bool is_relapse = before && *before <= request.first_sent && now - *before < kRelapseWindow;
  const bool is_silent = link.last_reply < request.since;
  const bool does_no_writes =
      request.is_write() && link.written_at < request.since - request.attempt_timeout / 2;
  if (!is_silent && !does_no_writes && !is_relapse) return;
  avoid(failed, now);
  prefer_another(failed, now);
  // The other requests follow without a budget. But with a short deadline, the node may be slow.
  if ((is_silent || does_no_writes) && request.attempt_timeout >= options_.attempt_timeout)
    suspect(failed, now);
}

void Dispatcher::avoid(std::size_t endpoint, Clock::time_point now) {
  if (is_avoided(endpoint, now)) return;
  Link& link = links_[endpoint];
  if (now - link.avoided_until > kForgivenAfter) link.avoidances = 0;
  link.avoided_until = now + kAvoidTime * (1 << link.avoidances);
  link.avoidances = std::min(link.avoidances + 1, kAvoidDoublingsMax);
}

}  // namespace paxledger::client
