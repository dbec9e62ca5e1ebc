#include "client/coordination/holdings.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "json/text.hpp"

namespace paxledger::client {
namespace {

void ignore_outcome(const Outcome& /*outcome*/) {}

std::string error_as_json(std::string error) {
  for (error.resize(std::min(error.size(), kv::kLabelBytesMax));; error.pop_back()) {
    std::string json = json::to_text(nlohmann::json(error));
    if (json.size() <= kv::kLabelBytesMax) return json;
  }
}

// Joins the outcomes of several requests: the first error, and the sum of the counts.
class JoinedOutcome {
 public:
  explicit JoinedOutcome(Client::Callback done)
      : state_(std::make_shared<State>(State{std::move(done)})) {}

  // Each is called once, under one lock. Hold one until all others are made.
  [[nodiscard]] Client::Callback part() const {
    ++state_->left;
    return [state = state_](const Outcome& outcome) {
      const std::uint64_t count = state->outcome.count + outcome.count;
      if (state->outcome.ok() && (!outcome.ok() || outcome.revision != Revision(0)))
        state->outcome = outcome;
      state->outcome.count = count;
      if (--state->left == 0) state->done(state->outcome);
    };
  }

 private:
  struct State {
    Client::Callback done;
    std::size_t left = 0;
    Outcome outcome;
  };
  std::shared_ptr<State> state_;
};

}  // namespace

// --- one message --------------------------------------------------------------------------------

Result<void> Message::extend(std::uint64_t milliseconds) {
  const auto held = background_->lock();
  if (ending()) return guard_of(claim_).lost;
  if (milliseconds == 0) milliseconds = holdings_->settings.ack_within_ms;
  if (due_) due_ = background_->now() + std::chrono::milliseconds(milliseconds);
  return {};
}

void Message::settle(const Verdict& verdict, Client::Callback done) {
  holdings_->settle({std::static_pointer_cast<Message>(shared_from_this())}, verdict,
                    std::move(done));
}

Attempt::Part Message::acknowledgement() {
  const auto held = background_->lock();
  kv::TransactionWriter writer;
  recipes::add_acknowledgement(writer, claim_);
  return {guard_of(claim_), writer.encode(), [self = shared_from_this()] { self->forget(); }};
}

void Message::ended() {
  if (!shares_lease_) return;
  --holdings_->held_count_;
  if (unsent_.empty()) holdings_->remove(std::static_pointer_cast<Message>(shared_from_this()));
}

// --- getting them -------------------------------------------------------------------------------

LeaseId Holdings::lease() {
  used_at_ = background_->now();
  // After a pause of the process, the timer of the renewals may not have run yet.
  if (current_ != kNoLease && background_->renewals().left(current_) == Duration::zero())
    drop_all(current_);
  return current_;
}

void Holdings::add_lease(LeaseId id, LeaseClock::time_point sent) {
  const Duration ttl = std::chrono::milliseconds(settings.ttl_ms);
  // A new member may wait until it has seen this one renew.
  const Duration interval = std::min<Duration>(ttl / 3, std::chrono::seconds(1));
  const auto lost = [self = shared_from_this(), id](const std::string& reason) {
    self->background_->client() == nullptr ? self->give_up(id, reason) : self->drop_all(id);
  };
  background_->renewals().keep(id, {ttl, interval, sent, lost});
  leases_[current_ = id];
  used_at_ = background_->now();
  if (!is_ticking_) tick();
}

Messages Holdings::add(const kv::Take::Taken& taken, Revision token) {
  const std::string held = group.held_prefix();
  const std::string open = group.open_prefix();
  Messages added;
  for (const auto& [number, attempt, value] : taken.messages) {
    const auto& message =
        added.emplace_back(std::make_shared<Message>(*background_->client(), shared_from_this()));
    message->adopt({kv::with_number(held, number), token, current_, kv::with_number(open, number),
                    number, std::string(value), attempt});
    if (settings.ack_within_ms != 0)
      message->due_ = background_->now() + std::chrono::milliseconds(settings.ack_within_ms);
    if (taken.is_suspect) suspect_ = message;
  }
  held_count_ += added.size();
  auto& messages = leases_.at(current_).messages;
  messages.insert(added.begin(), added.end());
  if (messages.size() + kv::kMessagesAtOnceMax > kv::kLeaseKeysMax) retire();
  return added;
}

void Holdings::add_alone(const std::shared_ptr<Message>& message) {
  std::erase_if(alone_, [](const auto& each) { return each.expired(); });
  alone_.push_back(message);
}

bool Holdings::holds_suspect() const {
  const auto suspect = suspect_.lock();
  return suspect && !suspect->ending();
}

bool Holdings::is_giving_back() const {
  std::size_t count = 0;
  for (const auto& [id, lease] : leases_) {
    if (id != current_ && lease.messages.empty()) return true;
    count += lease.messages.size();
  }
  return count > held_count_;
}

// --- verdicts -----------------------------------------------------------------------------------

std::string Holdings::encode(const Message& message, const Verdict& verdict) const {
  using enum Verdict::Kind;
  const recipes::Claim& claim = message.claim_;
  Verdict::Kind kind = verdict.kind;
  const bool has_reason = verdict.delay_ms || (!verdict.error.empty() && !message.is_overdue_);
  if ((kind == failed || kind == dropped) && !message.is_seen_ && !has_reason) kind = unseen;
  if (kind == failed && settings.attempts_max != 0 && claim.attempt >= settings.attempts_max)
    kind = dead;
  const std::uint64_t doubled = settings.backoff_ms
                                << std::min<std::uint64_t>(claim.attempt - 1, 28);
  const std::uint64_t delay_ms =
      verdict.delay_ms.value_or(std::min(doubled, settings.backoff_ms_max));
  const std::string error =
      kind != dead
          ? ""
          : error_as_json(verdict.error.empty() ? "its member gave no reason" : verdict.error);
  std::string bytes;
  kv::Settlement{kind, claim.message, claim.token, claim.lease, delay_ms, error}.append_to(bytes);
  return bytes;
}

void Holdings::settle(const Messages& messages, const Verdict& verdict, Client::Callback done) {
  const auto held = background_->lock();
  if (std::ranges::any_of(messages,
                          [this](const auto& each) { return each->holdings_.get() != this; }))
    return done(Outcome::of({ErrorCode::bad_request, "a message is of another subscription"}));
  const bool must_hold = verdict.kind == Verdict::Kind::done || verdict.kind == Verdict::Kind::dead;
  const JoinedOutcome joined([done = std::move(done), must_hold, messages](const Outcome& outcome) {
    if (!outcome.ok() || outcome.count == 0 || !must_hold) return done(outcome);
    Error lost = guard_of(messages.front()->claim_).lost;
    if (outcome.count < messages.size()) {
      lost.message = std::to_string(outcome.count) + " of " + std::to_string(messages.size()) +
                     " messages are no longer this member's; the others are settled";
    }
    done(Outcome::of(lost));
  });
  const Client::Callback own = joined.part();
  std::uint64_t ended = 0;
  Messages batch;
  for (const auto& message : messages) {
    const bool has_ended = message->stage_ == Message::Stage::ended;
    if (!message->shares_lease_) {
      settle_alone(message, verdict, joined.part());
    } else if (has_ended &&
               (message->unsent_.empty() ||
                (must_hold && message->unsent_[0] != static_cast<char>(verdict.kind)))) {
      ++ended;
    } else {
      if (verdict.is_final && !has_ended) {
        message->unsent_ = encode(*message, verdict);
        message->end(message->is_overdue_ ? verdict.error : "it was settled", {});
      }
      batch.push_back(message);
    }
    if (batch.size() == kv::kMessagesAtOnceMax) send(std::exchange(batch, {}), joined.part());
  }
  if (!batch.empty()) send(batch, joined.part());
  own({.count = ended});
}

// Below cluster version 3, a message can only be acknowledged, or lose its lease.
void Holdings::settle_alone(const std::shared_ptr<Message>& message, const Verdict& verdict,
                            const Client::Callback& done) {
  const bool is_done = verdict.kind == Verdict::Kind::done;
  if (!is_done && verdict.kind != Verdict::Kind::dead && verdict.delay_ms.value_or(0) == 0)
    return message->Hold::release(done);
  if (background_->client() == nullptr) return done(Outcome::of(client_was_closed()));
  const auto answered = background_->locked([message, done, is_done](Outcome outcome) {
    if (outcome.ok()) message->forget();
    if (!is_done) outcome.count = outcome.value.size() / sizeof(Revision);
    done(outcome);
  });
  if (!is_done)
    return background_->client()->execute(kv::Settle{{group.prefix, encode(*message, verdict)}}, {},
                                          answered);
  const Attempt::Part part = message->acknowledgement();
  commit(*background_->client(), part.transaction, {{part.guard}}, {},
         [answered](const ReceiptOutcome& end) { answered(end.put); });
}

// A message without an unsent verdict is acknowledged.
void Holdings::send(const Messages& messages, const Client::Callback& done) {
  if (background_->client() == nullptr) {
    return done(
        {.code = ErrorCode::shutting_down,
         .message = "the client was closed before a node confirmed it; the lease will expire"});
  }
  std::string list;
  for (const auto& message : messages) {
    list += message->unsent_.empty() ? encode(*message, {}) : message->unsent_;
    ++message->sendings_;
  }
  const auto answered = [self = shared_from_this(), messages, done](Outcome outcome) {
    self->take_answer(messages, outcome);
    outcome.count = outcome.ok() ? outcome.value.size() / sizeof(Revision) : 0;
    done(std::move(outcome));
  };
  background_->client()->execute(kv::Settle{{group.prefix, list}}, {},
                                 background_->locked(answered));
}

void Holdings::take_answer(const Messages& messages, const Outcome& outcome) {
  for (const auto& message : messages) {
    --message->sendings_;
    if (outcome.ok()) {
      message->unsent_.clear();
      message->forget();
      remove(message);
    } else if (!is_retryable(outcome.code) && outcome.code != ErrorCode::too_large &&
               outcome.code != ErrorCode::session_expired) {
      give_up(message->claim_.lease, outcome.error().message);
    }
  }
  after_request(!outcome.ok());
}

void Holdings::remove(const std::shared_ptr<Message>& message) {
  const auto lease = leases_.find(message->claim_.lease);
  if (lease != leases_.end()) lease->second.messages.erase(message);
}

// --- the ends of leases -------------------------------------------------------------------------

void Holdings::retire() {
  current_ = kNoLease;
  end_retired();
}

void Holdings::drop_all(LeaseId id) {
  if (!leases_.contains(id)) return;
  const auto& messages = leases_.at(id).messages;
  if (id == current_) current_ = kNoLease;
  settle({messages.begin(), messages.end()}, {Verdict::Kind::dropped}, ignore_outcome);
  end_retired();
}

// The lease expires by itself.
void Holdings::give_up(LeaseId id, const std::string& reason) {
  const auto lease = leases_.extract(id);
  if (!lease) return;
  if (id == current_) current_ = kNoLease;
  background_->renewals().forget(id);
  for (const auto& message : lease.mapped().messages) message->end(reason, {});
}

void Holdings::end_retired() {
  std::vector<LeaseId> ids;
  for (auto& [id, lease] : leases_) {
    if (id != current_ && lease.messages.empty() && !std::exchange(lease.is_ending, true))
      ids.push_back(id);
  }
  for (const LeaseId id : ids) {
    const auto answered = [self = shared_from_this(), id](const Outcome& outcome) {
      if (self->leases_.contains(id)) self->leases_.at(id).is_ending = false;
      if (!is_retryable(outcome.code)) {
        if (!outcome.ok()) self->background_->renewals().revoke(id, {});
        self->give_up(id, {});
      }
      self->after_request(!outcome.ok());
    };
    if (Client* const client = background_->client())
      client->execute(kv::Settle{{group.prefix, {}}, id}, {}, background_->locked(answered));
  }
}

void Holdings::after_request(bool has_failed) {
  if (!has_failed) end_retired();
  if (has_failed || leases_.empty()) closers_.wake();
  on_change();
}

void Holdings::close(const Client::Callback& done) {
  const JoinedOutcome joined([done](const Outcome&) { done({}); });
  closers_.add([own = joined.part()] { own({}); });
  for (const auto& each : std::exchange(alone_, {})) {
    if (const auto message = each.lock()) message->Hold::release(joined.part());
  }
  for (const auto& [id, lease] : std::map(leases_)) drop_all(id);
  if (leases_.empty() || background_->client() == nullptr) closers_.wake();
}

// Keeps the time limits, sends again what has failed, and ends the lease of an idle member.
void Holdings::tick() {
  constexpr auto kPause = std::chrono::milliseconds(50);
  constexpr auto kIdleFor = std::chrono::seconds(5);
  constexpr std::size_t kWatchedMax = 16;
  while (background_->client() == nullptr && !leases_.empty())
    give_up(leases_.begin()->first, client_was_closed().message);
  is_ticking_ = !leases_.empty();
  if (!is_ticking_) return after_request(false);
  const Clock::time_point now = background_->now();
  Messages due;
  for (const auto& [id, lease] : leases_) {
    for (const auto& message : lease.messages) {
      if (message->sendings_ > 0) continue;
      if (message->unsent_.empty() && message->due_ && *message->due_ <= now)
        message->is_overdue_ = true;
      if (message->is_overdue_ || !message->unsent_.empty()) due.push_back(message);
      if (held_count_ <= kWatchedMax && now > used_at_ + kPause) message->watch_adopted();
    }
  }
  const std::string error = "it was not acknowledged in time";
  if (!due.empty()) settle(due, {.kind = Verdict::Kind::failed, .error = error}, ignore_outcome);
  held_count_ == 0 && now > used_at_ + kIdleFor && !is_taking ? retire() : end_retired();
  background_->after(kPause, [self = shared_from_this()] { self->tick(); });
}

}  // namespace paxledger::client
