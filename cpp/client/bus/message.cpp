#include "client/bus/message.hpp"

#include "client/bus/holdings.hpp"

namespace paxledger::client {

Message::Message(Client& client, std::shared_ptr<const Handout> handout,
                 const kv::Take::Given& given, const kv::PagedMessage& content)
    : Hold(client),
      handout_(std::move(handout)),
      holdings_(*handout_->holdings),
      given_(given),
      number_(content.number),
      value_(content.value),
      time_ms_(content.time_ms) {
  adopt(handout_->lease);
}

std::string_view Message::topic() const {
  return kv::topic_of(holdings_.group.prefix);
}

recipes::Claim Message::claim() const {
  return {given_.held_key(holdings_.group), handout_->token, handout_->lease, number_};
}

Guard Message::guard() const {
  Guard guard = guard_of(claim());
  guard.has_ended = {shared_from_this(), &has_ended_};
  return guard;
}

bool Message::needs_release() const {
  const auto held = background_->lock();
  return state() != State::finished;
}

Result<void> Message::extend(std::uint64_t milliseconds) {
  const auto held = background_->lock();
  if (ending()) return guard().lost;
  if (is_past_deadline()) return {};  // Its worker has replaced the handler already.
  if (milliseconds == 0) milliseconds = holdings_.settings.ack_within_ms;
  if (ack_deadline_) ack_deadline_ = background_->now() + std::chrono::milliseconds(milliseconds);
  return {};
}

bool Message::is_overdue() const {
  const auto held = background_->lock();
  return has_timed_out_ || (!is_settled_by_program_ && is_past_deadline());
}

bool Message::is_past_deadline() const {
  const auto held = background_->lock();
  const bool is_final = stage_ == Stage::ended || holdings_.settings.keeps_overdue;
  return is_final && ack_deadline_ && *ack_deadline_ <= background_->now();
}

void Message::give_back_after(Duration delay) {
  const auto held = background_->lock();
  if (stage_ == Stage::ended || background_->client() == nullptr) return;
  is_seen_ = false;  // So it uses up no attempt if its member closes first.
  ack_deadline_.reset();
  background_->after(delay, [this, self = shared_from_this()] {
    settle({Verdict::Kind::unseen}, ignore_outcome);
  });
}

void Message::settle(const Verdict& verdict, Client::Callback done) {
  if (verdict.kind == Verdict::Kind::unseen && verdict.delay_ms) {
    give_back_after(std::chrono::milliseconds(*verdict.delay_ms));
    return done({});
  }
  holdings_.settle({std::static_pointer_cast<Message>(shared_from_this())}, verdict,
                   std::move(done));
}

void Message::reply(std::string_view value, Client::Callback done) {
  if (value.size() > kReplyBytesMax) {
    const Error error{ErrorCode::too_large, "the reply has " + std::to_string(value.size()) +
                                                " bytes; at most " +
                                                std::to_string(kReplyBytesMax) + " are allowed"};
    return settle({.kind = Verdict::Kind::dead, .error = error.message},
                  [error, done = std::move(done)](const Outcome&) { done(Outcome::of(error)); });
  }
  const auto held = background_->lock();
  if (state() == State::held) reply_ = SharedBytes::copy_of(value);
  settle({.kind = Verdict::Kind::done, .is_final = true}, std::move(done));
}

Acknowledgement Message::acknowledgement() {
  const auto held = background_->lock();
  is_in_transaction_ = true;
  return {holdings_.group.prefix,
          {Verdict::Kind::done, number_, handout_->token, handout_->lease},
          given_.numbers,
          guard().lost,
          [this, self = shared_from_this()] { on_acknowledged(); }};
}

// A transaction with acknowledgement() has committed.
void Message::on_acknowledged() {
  const auto held = background_->lock();
  is_settled_by_program_ = true;
  forget();
  holdings_.on_change();
}

Message::State Message::state() const {
  if (stage_ != Stage::ended) return State::held;
  return pending_verdict_ ? State::settling : State::finished;
}

kv::Settlement Message::settlement() const {
  kv::Settlement settlement{Verdict::Kind::done, number_, handout_->token, handout_->lease};
  if (!pending_verdict_) return settlement;
  settlement.verdict = pending_verdict_->kind;
  settlement.delay_ms = pending_verdict_->delay_ms;
  settlement.error = pending_verdict_->error;
  return settlement;
}

bool Message::can_settle_as(Verdict::Kind kind) const {
  if (state() != State::settling) return state() == State::held;
  // The pending verdict stays, and is sent again.
  return !needs_held_message(kind) || pending_verdict_->kind == kind;
}

void Message::on_ended() {
  has_ended_.store(true, std::memory_order_release);
  invariant(holdings_.held_count_ > 0, "a message that ends was counted as held");
  --holdings_.held_count_;
  // The program's own acknowledgement may have deleted the key. If not, that fails with an error.
  const bool may_be_acknowledged =
      state() == State::finished && (is_in_transaction_ || verdicts_under_way_ > 0);
  if (!is_settled_by_program_ && !has_timed_out_ && !may_be_acknowledged)
    holdings_.warn(*this,
                   "was lost while its job ran, and may run again: " + ending().value_or(""));
  if (state() == State::finished) holdings_.remove(*this);
}

}  // namespace paxledger::client
