#include "client/bus/replies.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/bus/history_start.hpp"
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

Replies::Replies(Client& client, std::string_view topic, std::string_view group)
    : background_(client.background()),
      topic_(topic),
      group_(group),
      key_prefix_(reply_prefix_of(topic)) {}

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
  end(ticket,
      answer_with_error({ErrorCode::shutting_down, "the wait was cancelled", Reason::closed}));
}

void Replies::begin(Ticket ticket, Revision request) {
  const auto found = waits_.find(ticket);
  if (found == waits_.end()) return;
  Wait& wait = found->second;
  wait.request = wait.seen_through = request;
  wait.check_pause = kFirstCheckAfter;
  wait.check_at = background_->now() + wait.check_pause;
  by_request_.emplace(request, ticket);
  const bool is_cut = poll_ && poll_->is_cut;
  wait.is_covered = poll_ && !is_cut && poll_->after <= request && poll_->first <= request &&
                    request <= poll_->last;
  if (!wait.is_covered && !is_cut) watch();
  if (!is_timer_running_) run_timer();
}

void Replies::end(Ticket ticket, Answer answer) {
  const auto wait = waits_.extract(ticket);
  if (!wait) return;
  answer.request = wait.mapped().request;
  by_request_.erase({answer.request, ticket});
  if (by_request_.empty()) poll_.reset();
  wait.mapped().done(std::move(answer));
}

// Ends the waits that the watch has not taken beyond this revision.
void Replies::end_through(Revision revision, const Error& error) {
  for (const auto& [request, ticket] : std::set(by_request_)) {
    const auto wait = waits_.find(ticket);
    if (wait != waits_.end() && wait->second.seen_through <= revision) {
      end(ticket, answer_with_error(error));
    }
  }
}

// --- the watch ----------------------------------------------------------------------------------

Replies::Poll Replies::plan_poll() {
  const Revision first = by_request_.begin()->first;
  // A single wait watches only its own key, and so gets none of the replies to other requesters.
  const Revision last = by_request_.rbegin()->first == first ? first : kLastRequest;
  Poll poll{++polls_, kLastRequest, first, last};
  for (auto& [ticket, wait] : waits_) {
    if (wait.request == Revision(0)) continue;
    wait.is_covered = true;
    poll.after = std::min(poll.after, wait.seen_through);
    poll.is_urgent = poll.is_urgent || wait.is_ending;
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
    poll_->is_cut = cut.has_value();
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
      if (!waits_.at(each->second).is_covered) continue;
      const SharedBytes value = SharedBytes::copy_of(change.entry.value);
      ended.emplace_back(each->second, Answer{.value = value, .is_taken = true});
    }
  }
  for (auto& [ticket, wait] : waits_) {
    if (!wait.is_covered) continue;
    wait.seen_through = std::max(wait.seen_through, Revision(page.next.revision.value() - 1));
    if (wait.is_ending && wait.seen_through >= wait.state->revision) {
      ended.emplace_back(ticket, answer_without_reply(wait));
    }
  }
  for (auto& [ticket, answer] : ended) end(ticket, std::move(answer));  // The first one counts.
  return {};
}

// The reply may be younger than the start of the history, or may still come.
Async<Result<void>> Replies::skip_gap(Revision after, const Error& cause) {
  CallOptions call = call_;
  CO_ASSIGN_OR_RETURN(history, co_await find_history_start(*background_, after, call));
  if (history.revision <= after) co_return cause;
  call_ = call;
  for (auto& [ticket, wait] : waits_) {
    if (wait.request == Revision(0) || wait.seen_through >= history.revision) continue;
    wait.seen_through = history.revision;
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

Answer Replies::answer_without_reply(const Wait& wait) const {
  using enum Answer::Kind;
  const std::string request =
      "request " + std::to_string(wait.request.value()) + " of " + in_quotes(topic_);
  const auto with = [](Answer::Kind kind, ErrorCode code, const std::string& text) {
    return Answer{.kind = kind, .outcome = Outcome::of({code, text})};
  };
  const bool is_known = wait.is_ending && wait.seen_through >= wait.state->revision;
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

Detached Replies::run_timer() {
  constexpr std::size_t kCheckedAtOnce = 256;
  const auto self = shared_from_this();
  is_timer_running_ = true;
  while (!by_request_.empty() && background_->client() != nullptr) {
    co_await calls_.sleep(kRepliesTick);
    const Clock::time_point now = background_->now();
    std::vector<std::pair<Ticket, Answer>> overdue;
    std::vector<std::pair<Clock::time_point, Ticket>> due;
    for (const auto& [ticket, wait] : waits_) {
      if (wait.request == Revision(0)) continue;
      const Clock::time_point until = wait.until.value_or(kNever);
      if (until <= now - kReplyGrace) {
        overdue.emplace_back(ticket, answer_without_reply(wait));
      } else if (!wait.is_ending && std::min(wait.check_at, until) <= now) {
        // A wait whose time is up comes first.
        due.emplace_back(until <= now ? Clock::time_point::min() : wait.check_at, ticket);
      }
    }
    if (!is_checking_ && !due.empty()) {
      std::ranges::sort(due);
      due.resize(std::min(due.size(), kCheckedAtOnce));
      std::vector<Ticket> tickets;
      tickets.reserve(due.size());
      for (const auto& [time, ticket] : due) tickets.push_back(ticket);
      check(std::move(tickets));
    }
    for (auto& [ticket, answer] : overdue) end(ticket, std::move(answer));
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
    wait.check_at = sent + wait.check_pause;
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
    wait.is_ending = !can_get_reply(wait) || wait.until.value_or(kNever) <= sent;
    has_ending = has_ending || wait.is_ending;
  }
  if (has_ending) watch();  // Invariant 2.
}

}  // namespace paxledger::client
