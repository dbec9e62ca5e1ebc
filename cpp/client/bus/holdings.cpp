#include "client/bus/holdings.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "client/bus/joined_outcome.hpp"
#include "client/keys/settlements.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kHoldingsTick = std::chrono::milliseconds(50);
constexpr std::size_t kHoldingsWarningsMax = 1000;
constexpr const char* kMemberLostLease =
    "its lease ran out in an outage or a pause, or was revoked";

// Returns a JSON string with as much of the error as a dead letter can store.
std::string error_as_json(std::string error) {
  error.resize(std::min(error.size(), kv::kLabelBytesMax));
  for (;;) {
    std::string json = json::to_text(nlohmann::json(error));
    if (json.size() <= kv::kLabelBytesMax) return json;
    error.pop_back();
  }
}

// The verdicts of a full batch fit into one command, even if each has an error of its own.
static_assert(kv::kBatchMessagesMax * (kv::kLabelBytesMax + 64) < kv::kValueBytesMax);

}  // namespace

// --- getting them -------------------------------------------------------------------------------

LeaseId Holdings::lease() {
  used_at_ = background_->now();
  // After a pause of the process, the timer of the renewals may not have run yet.
  const Renewals& renewals = background_->renewals();
  if (current_ != kNoLease && renewals.left(current_) == Duration::zero() &&
      !renewals.is_in_doubt(current_))
    drop_messages(current_);
  return current_;
}

void Holdings::add_lease(LeaseId id, LeaseClock::time_point sent) {
  const Duration ttl = std::chrono::milliseconds(settings.ttl_ms);
  // A new member may wait until it has seen this one renew.
  const Duration interval = std::min<Duration>(ttl / 3, std::chrono::seconds(1));
  const auto lost = [self = shared_from_this(), id](const std::string& reason) {
    self->on_lease_lost(id, reason);
  };
  background_->renewals().keep(id, {ttl, interval, sent, lost, settings.keeps_in_outage});
  current_ = id;
  leases_.try_emplace(id);
  used_at_ = background_->now();
  if (!is_timer_running_) run_timer();
}

Holdings::Added Holdings::add(kv::Take::Taken taken, Revision token, LoadedMessages loaded) {
  const auto handout = std::make_shared<const Handout>(Handout{
      shared_from_this(), token, current_, std::move(taken.given), std::move(loaded.owners)});
  std::optional<Clock::time_point> ack_deadline;
  if (settings.ack_within_ms != 0)
    ack_deadline = background_->now() + std::chrono::milliseconds(settings.ack_within_ms);
  auto& listed = leases_.at(current_).messages;
  const std::vector<kv::PagedMessage>& contents = loaded.page.messages;
  auto content = contents.begin();
  Added added;
  added.loaded.reserve(contents.size());
  for (const kv::Take::Given& given : handout->given) {
    for (Revision number = given.numbers.first; number <= given.numbers.last;
         number = number.next()) {
      while (content != contents.end() && content->number < number) ++content;
      const bool is_loaded = content != contents.end() && content->number == number;
      auto message = std::make_shared<Message>(*background_->client(), handout, given,
                                               is_loaded ? *content : kv::PagedMessage{number});
      message->ack_deadline_ = ack_deadline;
      message->place_ = listed.insert(listed.end(), message);
      if (taken.is_suspect) suspect_ = message;
      (is_loaded ? added.loaded : added.missing).push_back(std::move(message));
    }
  }
  held_count_ += added.loaded.size() + added.missing.size();
  // The keys of the next take might not fit into this lease.
  if (listed.size() + kv::kMessagesAtOnceMax > kv::kLeaseKeysMax) retire();
  return added;
}

std::size_t Holdings::unsettled_count() const {
  std::size_t count = 0;
  for (const auto& [id, lease] : leases_) count += lease.messages.size();
  return count;
}

bool Holdings::is_in_doubt() const {
  return std::ranges::any_of(leases_, [this](const auto& each) {
    return background_->renewals().is_in_doubt(each.first);
  });
}

bool Holdings::holds_suspect() const {
  const auto suspect = suspect_.lock();
  return suspect && !suspect->ending();
}

bool Holdings::awaits_room() const {
  const auto message = without_room_.lock();
  return message && message->state() == Message::State::settling;
}

bool Holdings::is_giving_back() const {
  for (const auto& [id, lease] : leases_) {
    // The end of a retired lease gives back the messages of a take that got no answer.
    if (id != current_ && lease.messages.empty()) return true;
  }
  return unsettled_count() > held_count_;
}

// --- verdicts -----------------------------------------------------------------------------------

Message::PendingVerdict Holdings::decide(const Message& message, const Verdict& verdict) const {
  using enum Verdict::Kind;
  Verdict::Kind kind = verdict.kind;
  // A message that the program never read does not use up an attempt, unless the program itself has
  // given a delay or an error.
  const bool has_reason = verdict.delay_ms || (!verdict.error.empty() && !message.has_timed_out_);
  if ((kind == failed || kind == dropped) && !message.is_seen_ && !has_reason) kind = unseen;
  if (kind == failed && settings.attempts_max != 0 && message.attempt() >= settings.attempts_max)
    kind = dead;
  if (kind == dead) {
    return {dead, 0,
            error_as_json(verdict.error.empty() ? "its member gave no reason" : verdict.error)};
  }
  if (kind != failed) return {kind};
  const std::uint64_t doubled = settings.backoff_ms
                                << std::min<std::uint64_t>(message.attempt() - 1, 28);
  return {failed, verdict.delay_ms.value_or(std::min(doubled, settings.backoff_ms_max))};
}

void Holdings::settle(const Messages& messages, const Verdict& verdict, Client::Callback done) {
  const auto held = background_->lock();
  if (std::ranges::any_of(messages, [this](const auto& each) { return &each->holdings_ != this; }))
    return done(Outcome::of({ErrorCode::bad_request, "a message is of another subscription"}));
  invariant(verdict.is_final || verdict.kind == Verdict::Kind::done,
            "only an acknowledgement may be other than final");
  const auto must_be_held =
      needs_held_message(verdict.kind) && !messages.empty() ? messages.front() : nullptr;
  const JoinedOutcome joined(
      [done = std::move(done), must_be_held, count = messages.size()](const Outcome& outcome) {
        if (!outcome.ok() || outcome.count == 0 || !must_be_held) return done(outcome);
        Error lost = must_be_held->guard().lost;
        if (outcome.count < count) {
          lost.message = std::to_string(outcome.count) + " of " + std::to_string(count) +
                         " messages are no longer this member's; the others are settled";
        }
        done(Outcome::of(lost));
      });
  const Client::Callback own = joined.part();
  std::uint64_t lost_count = 0;
  Messages batch;
  for (const auto& message : messages) {
    if (!message->can_settle_as(verdict.kind)) {
      ++lost_count;
    } else {
      const bool ends = verdict.is_final && message->state() == Message::State::held;
      if (ends) end_with_verdict(*message, verdict);
      if (message->reply_) {
        if (message->verdicts_under_way_ == 0) send_reply(message, joined.part());
      } else if (!verdict.is_batched || settles_under_way_ == 0) {
        batch.push_back(message);
      } else if (ends) {
        batched_.push_back(message);
      }
    }
    if (batch.size() == kv::kBatchMessagesMax)
      send_verdicts(std::exchange(batch, {}), joined.part());
  }
  if (!batch.empty()) send_verdicts(std::move(batch), joined.part());
  own({.count = lost_count});
}

void Holdings::end_with_verdict(Message& message, const Verdict& verdict) {
  message.pending_verdict_ = decide(message, verdict);
  if (verdict.kind == Verdict::Kind::failed &&
      message.pending_verdict_->kind == Verdict::Kind::dead)
    warn(message, "has failed in its last attempt, and becomes a dead letter");
  if (message.has_timed_out_) return message.end(verdict.error, {});
  if (verdict.kind == Verdict::Kind::dropped)
    return message.end(is_closed_ ? "its member was closed" : kMemberLostLease, {});
  message.is_settled_by_program_ = true;
  message.end("it was settled", {});
}

// The history keeps a reply, so its key can go at once. But no transaction may write a key twice.
// So the next reply deletes it, or else its time to live, which also covers a crash.
std::string Holdings::encode_reply(const Message& message) {
  constexpr std::uint64_t kReplyTtlMs = 1000;
  constexpr std::size_t kDeletesMax = 8;
  kv::TransactionWriter writer;
  invariant(message.reply_.has_value(), "only a reply is acknowledged by a transaction");

  const std::string prefix = reply_prefix_of(kv::topic_of(group.prefix));
  const Revision own = message.number();
  std::erase(replied_, own);  // A rewind brings a request again.
  for (std::size_t count = 0; count < kDeletesMax && !replied_.empty(); ++count) {
    writer.then({kv::Step::Kind::remove, {kv::with_number(prefix, replied_.back())}});
    replied_.pop_back();
  }
  writer.then({.kind = kv::Step::Kind::put,
               .keys = {kv::with_number(prefix, own)},
               .value = message.reply_->view(),
               .ttl_ms = kReplyTtlMs});
  kv::AppendWriter append;
  append.acknowledge(group.prefix, message.settlement());
  return append.encode(writer.encode());
}

// A kv::Settle cannot write a key, so a kv::Append takes its place, and ends as it would.
void Holdings::send_reply(const std::shared_ptr<Message>& message, const Client::Callback& done) {
  constexpr auto kPauseWithoutRoom = std::chrono::milliseconds(500);
  if (background_->client() == nullptr) {
    send_verdicts({message}, done);
    return;
  }
  ++message->verdicts_under_way_;
  ++settles_under_way_;
  const auto answered = [this, self = shared_from_this(), message, done,
                         kPauseWithoutRoom](Outcome outcome) {
    if (outcome.ok()) {
      outcome.value = {};
      replied_.push_back(message->number());
    } else if (outcome.code == ErrorCode::compare_failed ||
               outcome.reason == Reason::results_lost) {
      outcome = {.value = SharedBytes(std::string(sizeof(Revision), '\0')), .count = 1};
    } else if (is_lack_of_room(outcome.reason)) {
      without_room_ = message;
      message->resend_at_ = background_->now() + kPauseWithoutRoom;
    }
    on_verdicts_answered({message}, outcome);
    done(std::move(outcome));
  };
  const std::string body = encode_reply(*message);
  background_->client()->execute(kv::Append{body}, {}, background_->locked(answered));
}

// Sends the pending verdict of each message. A message that has none is acknowledged.
Detached Holdings::send_verdicts(Messages messages, Client::Callback done) {
  const auto self = shared_from_this();
  if (background_->client() == nullptr) {
    co_return done(
        {.code = ErrorCode::shutting_down,
         .message = "the client was closed before a node confirmed it; the lease will expire"});
  }
  Settlements settlements;
  for (const auto& message : messages) {
    settlements.add(message->settlement(), message->given_.numbers);
    ++message->verdicts_under_way_;
  }
  const std::string list = settlements.encode();
  const kv::Operation command = kv::Settle{{group.prefix, list}};
  const Budget budget(*background_->client(), {});
  ++settles_under_way_;
  Outcome outcome;
  // Other commands may have used up the work of a block. The next block has its own.
  for (bool is_due = true; is_due; is_due = outcome.reason == Reason::block_read_too_much) {
    const CallOptions call = budget.left();
    outcome = co_await calls_.execute(command, call);
  }
  on_verdicts_answered(messages, outcome);
  // The result lists the numbers of the messages that the member no longer held.
  outcome.count = outcome.ok() ? outcome.value.size() / sizeof(Revision) : 0;
  done(std::move(outcome));
}

void Holdings::on_verdicts_answered(const Messages& messages, const Outcome& outcome) {
  // After such a failure the messages stay as they are, and tick() repeats their pending verdicts.
  const bool may_retry = is_retryable(outcome.code) || outcome.code == ErrorCode::too_large ||
                         outcome.code == ErrorCode::session_expired;
  --settles_under_way_;
  for (const auto& message : messages) {
    --message->verdicts_under_way_;
    warn_of_answer(*message, outcome);
    if (outcome.ok()) {
      const bool is_acknowledged = !message->pending_verdict_ && outcome.value.empty();
      if (is_acknowledged) message->is_settled_by_program_ = true;
      message->pending_verdict_.reset();
      message->forget();
      remove(*message);
    } else if (!may_retry) {
      forget_lease(message->handout_->lease, outcome.error().message);
    }
  }
  send_batched_verdicts();
  after_request(!outcome.ok());
}

void Holdings::send_batched_verdicts() {
  Messages due = std::exchange(batched_, {});
  std::erase_if(due, [](const auto& each) {
    return each->state() != Message::State::settling || each->verdicts_under_way_ > 0;
  });
  // Each message keeps the verdict that it has.
  if (!due.empty()) settle(due, {Verdict::Kind::failed}, ignore_outcome);
}

// The caller keeps the message alive.
void Holdings::remove(Message& message) {
  if (const auto place = std::exchange(message.place_, std::nullopt))
    leases_.at(message.handout_->lease).messages.erase(*place);
}

// --- warnings ------------------------------------------------------------------------------------

void Holdings::warn(const Message& message, const std::string& text) {
  const bool is_job = settings.concurrency > 0 && message.is_seen_;
  if (!is_job || warnings_.size() == kHoldingsWarningsMax) return;
  warnings_.push_back("message " + std::to_string(message.number().value()) + " " + text);
}

// Warns once that the verdict on a job has not arrived.
void Holdings::warn_of_verdict(Message& message, const std::string& cause) {
  const bool has_verdict = message.is_settled_by_program_ || message.has_timed_out_;
  if (!has_verdict || std::exchange(message.has_warned_of_verdict_, true)) return;
  warn(message, "may run again, because the end of its job is not confirmed: " + cause);
}

void Holdings::warn_of_answer(Message& message, const Outcome& outcome) {
  if (message.state() != Message::State::settling) return;
  if (!outcome.ok()) return warn_of_verdict(message, outcome.error().message);
  if (!outcome.value.empty())
    return warn_of_verdict(message, "the cluster has taken messages back from this worker");
  if (message.has_warned_of_verdict_)
    warn(message, "is settled: a node has confirmed the end of its job");
}

void Holdings::warn_of_doubts() {
  for (const auto& [id, lease] : leases_) {
    if (!background_->renewals().is_in_doubt(id)) continue;
    for (const auto& message : lease.messages) {
      if (!std::exchange(message->has_warned_of_doubt_, true))
        warn(*message, "is in doubt until the cluster answers: " + std::string(kNotRenewed));
    }
  }
}

// --- the ends of leases -------------------------------------------------------------------------

void Holdings::retire() {
  current_ = kNoLease;
  end_retired_leases();
}

// Renewals calls this if no renewal was confirmed in time, if the cluster no longer has the lease,
// or if the client closes. In the first and the last case, it also tries to revoke the lease.
void Holdings::on_lease_lost(LeaseId id, const std::string& reason) {
  if (background_->client() == nullptr) return forget_lease(id, reason);
  drop_messages(id);
}

// Retires a lease, and ends its held messages with the verdict `dropped`, which the cluster treats
// like a crash. A message that already has a final verdict keeps that.
void Holdings::drop_messages(LeaseId id) {
  const auto lease = leases_.find(id);
  if (lease == leases_.end()) return;
  if (id == current_) current_ = kNoLease;
  const Messages messages(lease->second.messages.begin(), lease->second.messages.end());
  if (!is_closed_) {
    for (const auto& message : messages) warn_of_verdict(*message, kMemberLostLease);
  }
  settle(messages, {Verdict::Kind::dropped}, ignore_outcome);
  end_retired_leases();
}

// Stops renewing a lease, and ends its messages without a request. If the cluster still has the
// lease, it expires there.
void Holdings::forget_lease(LeaseId id, const std::string& reason) {
  const auto lease = leases_.extract(id);
  if (!lease) return;
  if (id == current_) current_ = kNoLease;
  background_->renewals().forget(id);
  for (const auto& message : lease.mapped().messages) message->place_.reset();
  for (const auto& message : lease.mapped().messages) message->end(reason, {});
}

// Keeps invariant 2.
void Holdings::end_retired_leases() {
  if (background_->client() == nullptr) return;
  // A request that is refused at once may change `leases_`, so collect the ids first.
  std::vector<LeaseId> ids;
  for (auto& [id, lease] : leases_) {
    if (id == current_ || !lease.messages.empty() || lease.is_ending) continue;
    lease.is_ending = true;
    ids.push_back(id);
  }
  for (const LeaseId id : ids) end_lease(id);
}

// Unlike a revocation, this gives the unknown messages back without using up an attempt. If no node
// answers, the next tick() tries again.
Detached Holdings::end_lease(LeaseId id) {
  const auto self = shared_from_this();
  const kv::Operation command = kv::Settle{{group.prefix, {}}, id};
  const CallOptions call{};
  const Outcome outcome = co_await calls_.execute(command, call);
  if (leases_.contains(id)) leases_.at(id).is_ending = false;
  if (!is_retryable(outcome.code)) {
    if (!outcome.ok()) background_->renewals().revoke(id, {});
    forget_lease(id, {});
  }
  after_request(!outcome.ok());
}

void Holdings::after_request(bool has_failed) {
  if (!has_failed) end_retired_leases();
  if (has_failed || leases_.empty()) close_waiters_.wake();
  on_change();
}

void Holdings::close(const Client::Callback& done) {
  is_closed_ = true;
  close_waiters_.add([done] { done({}); });
  for (const auto& [id, lease] : std::map(leases_)) drop_messages(id);
  if (leases_.empty() || background_->client() == nullptr) close_waiters_.wake();
}

// --- the timer ----------------------------------------------------------------------------------

Detached Holdings::run_timer() {
  const auto self = shared_from_this();
  is_timer_running_ = true;
  while (background_->client() != nullptr && !leases_.empty()) {
    check_invariants();
    tick();
    warn_of_doubts();
    on_change();
    co_await calls_.sleep(kHoldingsTick);
  }
  while (!leases_.empty()) forget_lease(leases_.begin()->first, client_was_closed().message);
  is_timer_running_ = false;
  after_request(/*has_failed=*/false);
}

// Enforces visibility timeouts, repeats failed requests, and retires the lease of an idle member.
void Holdings::tick() {
  constexpr auto kIdleFor = std::chrono::seconds(5);
  constexpr std::size_t kWatchedMax = 16;
  const Clock::time_point now = background_->now();
  // A watch costs a request for each message, which pays only for a few slow jobs.
  const bool watches_keys = held_count_ <= kWatchedMax && now > used_at_ + kHoldingsTick;
  Messages due;
  for (const auto& [id, lease] : leases_) {
    for (const auto& message : lease.messages) {
      if (message->verdicts_under_way_ > 0) continue;
      if (message->state() == Message::State::settling) {
        if (message->resend_at_ <= now) due.push_back(message);
      } else if (!settings.keeps_overdue && message->ack_deadline_ &&
                 *message->ack_deadline_ <= now) {
        message->has_timed_out_ = true;
        due.push_back(message);
      }
      if (watches_keys) message->watch_adopted();
    }
  }
  if (!due.empty()) {
    // Only the overdue messages get this verdict. The others keep the one that they have.
    settle(due, {.kind = Verdict::Kind::failed, .error = "it was not acknowledged in time"},
           ignore_outcome);
  }
  const bool is_idle = held_count_ == 0 && !is_taking && now > used_at_ + kIdleFor;
  if (is_idle) return retire();
  end_retired_leases();
}

void Holdings::check_invariants() const {
  invariant(current_ == kNoLease || leases_.contains(current_), "the current lease is listed");
  std::size_t held = 0;
  for (const auto& [id, lease] : leases_) {
    for (const auto& message : lease.messages) {
      invariant(message->handout_->lease == id, "a message is listed under its lease");
      invariant(message->state() != Message::State::finished, "no finished message is listed");
      if (message->state() == Message::State::held) ++held;
    }
  }
  invariant(held == held_count_, "all held messages are listed");
}

}  // namespace paxledger::client
