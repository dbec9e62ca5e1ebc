#include "client/bus/replies.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/bus/history_start.hpp"
#include "client/bus/reply_keys.hpp"
#include "client/bus/topics.hpp"
#include "client/coordination/lost_history.hpp"
#include "network/wire/unpack.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kRepliesTick = std::chrono::milliseconds(25);
constexpr Duration kFirstCheckAfter = std::chrono::milliseconds(50);
constexpr Duration kCheckPauseMax = std::chrono::seconds(1);
constexpr Duration kReplyGrace = std::chrono::seconds(1);
constexpr Duration kRepliesRetryPause = std::chrono::milliseconds(100);
constexpr Revision kLastRequest(wire::kPositionMax);

Answer answer_with_error(const Error& error) {
  return {.kind = Answer::Kind::error, .outcome = Outcome::of(error)};
}

std::string progress_of(const RequestState& state) {
  if (state.is_held) return "a worker has taken it";
  if (state.error) return "it has failed in one group, and waits in another: " + *state.error;
  if (state.is_acknowledged) return "a worker has acknowledged it without a reply";
  if (state.is_taken) return "a worker has taken it, and it waits for its next attempt";
  return "no worker has taken it";
}

}  // namespace

Replies::Replies(Client& client, std::string_view topic, std::string_view group, Large large)
    : background_(client.background()),
      topic_(topic),
      group_(group),
      key_prefix_(reply_prefix_of(topic)),
      large_(large) {}

// --- waits --------------------------------------------------------------------------------------

Replies::Ticket Replies::add(std::optional<Duration> timeout, Callback done) {
  if (waits_.empty()) call_ = CallOptions().tied();  // The cluster may have been replaced.
  Wait& wait = waits_[++last_ticket_];
  if (timeout) wait.until = background_->now() + *timeout;
  wait.done = std::move(done);
  return last_ticket_;
}

Replies::Ticket Replies::wait(Revision request, std::optional<Duration> timeout, Callback done) {
  const auto held = background_->lock();
  const Ticket ticket = add(timeout, std::move(done));
  if (request == Revision(0) || request >= kLastRequest) {
    end(ticket, answer_with_error({ErrorCode::bad_request, "no message has the number " +
                                                               std::to_string(request.value())}));
  }
  begin(ticket, request);  // Does nothing if the wait has ended.
  return ticket;
}

Replies::Ticket Replies::request(std::string_view value, std::optional<Duration> timeout,
                                 Callback done, const std::vector<Guard>& guards) {
  const auto held = background_->lock();
  const Ticket ticket = add(timeout, std::move(done));
  const auto published = [self = shared_from_this(), ticket](const Outcome& outcome) {
    if (outcome.ok()) return self->begin(ticket, outcome.revision);
    self->end(ticket, {.kind = Answer::Kind::error, .outcome = outcome});
  };
  CallOptions call;
  if (timeout) call.deadline = std::max(*timeout, kReplyGrace);
  if (Client* const client = background_->client()) {
    Topic(topic_).publish(*client, {.value = value}, call, background_->locked(published), guards);
  } else {
    published(Outcome::of(client_was_closed()));
  }
  return ticket;
}

void Replies::cancel(Ticket ticket) {
  const auto held = background_->lock();
  const Answer cancelled =
      answer_with_error({ErrorCode::shutting_down, "the wait was cancelled", Reason::closed});
  if (const auto reading = reading_.extract(ticket)) reading.mapped()(cancelled);
  end(ticket, cancelled);
}

void Replies::begin(Ticket ticket, Revision request) {
  const auto found = waits_.find(ticket);
  if (found == waits_.end()) return;
  Wait& wait = found->second;
  wait.request = wait.begins_after = request;
  wait.check_pause = kFirstCheckAfter;
  schedule_check(ticket, wait, background_->now());
  by_request_.emplace(request, ticket);
  if (wait.until) by_deadline_.emplace(*wait.until, ticket);
  if (poll_ && poll_->takes_more && poll_->after <= request && poll_->first <= request &&
      request <= poll_->last) {
    wait.first_poll = poll_->serial;
  } else {
    uncovered_.insert(ticket);
    if (!poll_ || poll_->takes_more) watch();
  }
  if (!is_timer_running_) run_timer();
}

void Replies::end(Ticket ticket, Answer answer) {
  const auto wait = waits_.extract(ticket);
  if (!wait) return;
  answer.request = wait.mapped().request;
  by_request_.erase({answer.request, ticket});
  by_deadline_.erase({wait.mapped().until.value_or(kNever), ticket});
  by_check_.erase({wait.mapped().check_at, ticket});
  ending_.erase(ticket);
  uncovered_.erase(ticket);
  if (by_request_.empty()) {
    poll_.reset();
    progress_.clear();
  }
  const bool has_parts = large_ == Large::whole && answer.kind == Answer::Kind::replied &&
                         is_large_reply(answer.request, answer.value.view());
  if (!has_parts) return wait.mapped().done(std::move(answer));
  reading_.emplace(ticket, std::move(wait.mapped().done));
  read_large(ticket, std::move(answer), wait.mapped().until.value_or(kNever));
}

// The reply exists, so the timeout ends the wait only if the cluster does not answer.
Detached Replies::read_large(Ticket ticket, Answer answer, Clock::time_point until) {
  const auto self = shared_from_this();
  const StoredReply stored{.request = answer.request, .revision = answer.stored_at};
  const CallOptions call = call_;
  Result<SharedBytes> whole = co_await read_reply(calls_, topic_, stored, call);
  while (!whole && is_retryable(whole.error().code) && background_->client() != nullptr &&
         background_->now() < until && reading_.contains(ticket)) {
    co_await calls_.sleep(kRepliesRetryPause);
    whole = co_await read_reply(calls_, topic_, stored, call);
  }
  answer.value = whole ? *whole : SharedBytes();
  if (!whole) {
    const bool is_late = whole.error().code == ErrorCode::timeout;
    answer.kind = is_late ? Answer::Kind::timed_out : Answer::Kind::error;
    answer.outcome = Outcome::of(whole.error());
  }
  if (const auto reading = reading_.extract(ticket)) reading.mapped()(std::move(answer));
}

// Ends the waits that the watch has not taken beyond this revision.
void Replies::end_through(Revision revision, const Error& error) {
  for (const auto& [request, ticket] : std::set(by_request_)) {
    const auto wait = waits_.find(ticket);
    if (wait != waits_.end() && seen_through(wait->second) <= revision) {
      end(ticket, answer_with_error(error));
    }
  }
  uncover_all();
}

Revision Replies::seen_through(const Wait& wait) const {
  const auto passed = progress_.lower_bound(wait.first_poll);
  if (wait.first_poll == 0 || passed == progress_.end()) return wait.begins_after;
  return std::max(wait.begins_after, passed->second);
}

// Makes the next poll begin exactly where the slowest wait is. Only failed polls need this.
void Replies::uncover_all() {
  for (const auto& [request, ticket] : by_request_) {
    Wait& wait = waits_.at(ticket);
    wait.begins_after = seen_through(wait);
    wait.first_poll = 0;
    uncovered_.insert(ticket);
  }
  progress_.clear();
  if (poll_) poll_->after = kLastRequest;
}

// --- the watch ----------------------------------------------------------------------------------

Replies::Poll Replies::plan_poll() {
  const Revision first = by_request_.begin()->first;
  // A single wait watches only its own key, and so gets none of the replies to other requesters.
  const Revision last = by_request_.rbegin()->first == first ? first : kLastRequest;
  // No covered wait is behind the last poll, and none is behind its own request.
  Revision after = kLastRequest;
  if (poll_ && uncovered_.size() < by_request_.size()) after = std::max(poll_->after, first);
  Poll poll{++polls_, after, first, last, true, !ending_.empty()};
  for (const Ticket ticket : std::exchange(uncovered_, {})) {
    Wait& wait = waits_.at(ticket);
    wait.first_poll = poll.serial;
    poll.after = std::min(poll.after, wait.begins_after);
  }
  return poll;
}

// A poll cannot be withdrawn. So a new call of this replaces the one that runs, whose answer is
// then ignored.
Detached Replies::watch() {
  const auto self = shared_from_this();
  std::optional<kv::PastPlace> cut;  // The last page has ended here, within a revision.
  while (!by_request_.empty()) {
    const Poll poll = cut ? *poll_ : plan_poll();
    poll_ = poll;
    const auto still_counts = [&] { return poll_ && poll_->serial == poll.serial; };
    const kv::ChangeQuery query{
        {kv::with_number(key_prefix_, poll.first), kv::with_number(key_prefix_, poll.last.next())},
        std::exchange(cut, {}).value_or(kv::PastPlace{poll.after.next(), {}})};
    const Duration wait = poll.is_urgent ? Duration::zero() : poll_wait(background_->host());
    const CallOptions call = call_;
    const Result<wire::ChangesReply> reply = co_await calls_.changes(query, wait, call);
    if (!still_counts()) co_return;

    if (reply && !reply->page.next.key.empty()) cut = reply->page.next;
    poll_->takes_more = false;
    Result<void> handled = reply ? accept(reply->page) : Result<void>(reply.error());
    if (!handled && handled.error().code == ErrorCode::pruned) {
      const Error cause = handled.error();
      handled = co_await skip_gap(poll.after, cause);
    } else if (!handled) {
      const Error cause = handled.error();
      handled = co_await explain_failed_poll(*background_, query, call, cause);
    }
    if (!still_counts()) co_return;
    if (!handled && background_->client() == nullptr) {
      end_through(kLastRequest, client_was_closed());
    } else if (!handled && !is_retryable(handled.error().code)) {
      end_through(poll.after, handled.error());
    } else if (!handled) {
      co_await calls_.sleep(kRepliesRetryPause);
    }
    if (!still_counts()) co_return;
  }
}

Result<void> Replies::accept(const kv::ChangePage& page) {
  ASSIGN_OR_RETURN(changes, kv::decode_changes(page.changes.view()));
  // A callback may begin further waits, which this page says nothing about. So all run last.
  std::vector<std::pair<Ticket, Answer>> ended;
  for (const kv::WatchedChange& change : changes) {
    const std::string_view key = change.entry.key;
    if (change.deleted || key.size() != key_prefix_.size() + kv::kNumberDigits) continue;
    const Revision request = kv::number_in(key);
    for (auto each = by_request_.lower_bound({request, 0});
         each != by_request_.end() && each->first == request; ++each) {
      if (waits_.at(each->second).first_poll == 0) continue;
      const SharedBytes value = SharedBytes::copy_of(change.entry.value);
      ended.emplace_back(
          each->second,
          Answer{.value = value, .is_taken = true, .stored_at = change.entry.revision});
    }
  }
  const Revision through = std::max(poll_->after, kv::number_before(page.next.revision));
  while (!progress_.empty() && progress_.rbegin()->second <= through)
    progress_.erase(std::prev(progress_.end()));
  progress_.emplace(poll_->serial, through);
  poll_->after = through;
  for (const Ticket ticket : ending_) {
    const Wait& wait = waits_.at(ticket);
    if (seen_through(wait) >= wait.state->revision)
      ended.emplace_back(ticket, answer_without_reply(ticket));
  }
  for (auto& [ticket, answer] : ended) end(ticket, std::move(answer));  // The first one counts.
  return {};
}

// The reply may be younger than the start of the history, or may still come.
Async<Result<void>> Replies::skip_gap(Revision after, const Error& cause) {
  const std::uint64_t serial = poll_->serial;
  CallOptions call = call_;
  CO_ASSIGN_OR_RETURN(history, co_await find_history_start(*background_, after, call));
  if (history.revision <= after) co_return cause;
  call_ = call;
  if (!poll_ || poll_->serial != serial)
    co_return Result<void>();  // Its successor sees the gap too.
  uncover_all();
  for (auto& [ticket, wait] : waits_) {
    if (wait.request == Revision(0) || wait.begins_after >= history.revision) continue;
    wait.begins_after = history.revision;
    wait.has_gap = true;
  }
  co_return Result<void>();
}

// --- requests without a reply -------------------------------------------------------------------

bool Replies::can_get_reply(const Wait& wait) const {
  if (!wait.state || wait.state->is_waiting || wait.state->is_held) return true;
  // A group that does not exist yet may reply to a message that is kept.
  return wait.state->is_kept && !wait.state->error && group_.empty() && !wait.has_gap;
}

Answer Replies::answer_without_reply(Ticket ticket) const {
  using enum Answer::Kind;
  const Wait& wait = waits_.at(ticket);
  const std::string request =
      "request " + std::to_string(wait.request.value()) + " of " + in_quotes(topic_);
  const auto with = [](Answer::Kind kind, ErrorCode code, const std::string& text) {
    return Answer{.kind = kind, .outcome = Outcome::of({code, text})};
  };
  const bool is_known = ending_.contains(ticket) && seen_through(wait) >= wait.state->revision;
  Answer answer;
  if (!is_known) {
    answer = with(timed_out, ErrorCode::timeout,
                  request + " has no reply yet, and the cluster has not said what became of it");
  } else if (can_get_reply(wait)) {
    answer = with(timed_out, ErrorCode::timeout,
                  request + " has no reply yet: " + progress_of(*wait.state));
    answer.is_taken = false;
  } else if (wait.state->error) {
    answer =
        with(failed, ErrorCode::compare_failed, request + " has failed: " + *wait.state->error);
    answer.value = SharedBytes(*wait.state->error);
  } else if (wait.has_gap) {
    answer = with(error, ErrorCode::pruned,
                  request + " has ended, and the history no longer has its reply");
  } else {
    answer = with(dropped, ErrorCode::not_found,
                  request +
                      " will get no reply: it was acknowledged without one, purged, deleted, "
                      "or never published");
  }
  if (wait.state && wait.state->is_taken) answer.is_taken = true;
  return answer;
}

void Replies::schedule_check(Ticket ticket, Wait& wait, Clock::time_point from) {
  by_check_.erase({wait.check_at, ticket});
  wait.check_at = std::min(from + wait.check_pause, wait.until.value_or(kNever));
  by_check_.emplace(wait.check_at, ticket);
}

// The waits whose time is up come first.
std::vector<Replies::Ticket> Replies::due_checks(Clock::time_point now) const {
  constexpr std::size_t kCheckedAtOnce = 256;
  std::vector<Ticket> tickets;
  for (const auto& [until, ticket] : by_deadline_) {
    if (until > now || tickets.size() == kCheckedAtOnce) break;
    if (!ending_.contains(ticket)) tickets.push_back(ticket);
  }
  for (const auto& [check_at, ticket] : by_check_) {
    if (check_at > now || tickets.size() == kCheckedAtOnce) break;
    if (waits_.at(ticket).until.value_or(kNever) > now) tickets.push_back(ticket);
  }
  return tickets;
}

Detached Replies::run_timer() {
  const auto self = shared_from_this();
  is_timer_running_ = true;
  while (!by_request_.empty() && background_->client() != nullptr) {
    co_await calls_.sleep(kRepliesTick);
    const Clock::time_point now = background_->now();
    while (!by_deadline_.empty() && by_deadline_.begin()->first <= now - kReplyGrace) {
      const Ticket overdue = by_deadline_.begin()->second;
      end(overdue, answer_without_reply(overdue));
    }
    if (is_checking_) continue;
    if (std::vector<Ticket> due = due_checks(now); !due.empty()) check(std::move(due));
  }
  is_timer_running_ = false;
}

Detached Replies::check(std::vector<Ticket> tickets) {
  const auto self = shared_from_this();
  const Clock::time_point sent = background_->now();
  std::vector<Revision> numbers;
  for (const Ticket ticket : tickets) {
    Wait& wait = waits_.at(ticket);
    numbers.push_back(wait.request);
    wait.check_pause = std::min(2 * wait.check_pause, kCheckPauseMax);
    schedule_check(ticket, wait, sent);
  }
  const CallOptions call = call_;
  is_checking_ = true;
  const Result<std::vector<RequestState>> states =
      co_await read_request_states(*background_, topic_, group_, numbers, call);
  is_checking_ = false;
  if (!states) co_return;  // A later check tries again, and the watch reports what lasts.

  bool has_ending = false;
  for (std::size_t i = 0; i < tickets.size(); ++i) {
    const auto found = waits_.find(tickets[i]);
    if (found == waits_.end()) continue;
    Wait& wait = found->second;
    wait.state = (*states)[i];
    if (can_get_reply(wait) && wait.until.value_or(kNever) > sent) continue;
    by_check_.erase({wait.check_at, tickets[i]});
    ending_.insert(tickets[i]);
    has_ending = true;
  }
  if (has_ending) watch();  // Invariant 2.
}

}  // namespace paxledger::client
