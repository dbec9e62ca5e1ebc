#include "servers/zeromq/subscribers/plain_subscription.hpp"

#include "core/kv/transactions/transaction.hpp"
#include "servers/zeromq/subscribers/since.hpp"

namespace paxledger::zeromq {
namespace {

// An answer that takes longer may come from a second try, which later messages have overtaken.
constexpr Duration kFreshAnswerTimeMax = std::chrono::milliseconds(500);

// Returns a write that changes nothing. It takes its turn in the log before the messages that the
// front reads later, which a read would not.
std::string mark_in_log(const std::string& topic) {
  const std::string no_key = topic + "#front/";
  return kv::TransactionWriter().then({.kind = kv::Step::Kind::remove, .keys = {no_key}}).encode();
}

}  // namespace

void PlainSubscription::on_subscribe() {
  if (start_) return;
  start_ = since_of(parts_.entry).value_or(kv::Moment());
  // The feed skips from there to what is left.
  if (start_ == client::kSinceAll) return move_to(Revision(0));
  asked_at_ = parts_.services.loop.now();
  known_when_asked_ = parts_.services.timeline.newest();
  find_start();
}

void PlainSubscription::find_start() {
  is_asking_ = true;
  const auto found =
      callbacks_.posted([this](const client::Outcome& outcome) { on_start_found(outcome); });
  if (start_->is_present()) {
    return parts_.services.client.commit(mark_in_log(parts_.entry.topic), {}, found);
  }
  const client::FeedQuery query{.topic = parts_.entry.topic, .since = *start_, .skips_gaps = true};
  finder_ = std::make_shared<client::Feed>(parts_.services.client, query);
  finder_->start(found);
}

void PlainSubscription::on_start_found(const client::Outcome& outcome) {
  is_asking_ = false;
  if (finder_) std::exchange(finder_, nullptr)->close();
  // The front stores nothing before it has seen its first revision.
  const std::optional<Revision> known =
      known_when_asked_ ? known_when_asked_ : parts_.services.timeline.first();
  const bool is_fresh =
      known_when_asked_ && parts_.services.loop.now() - asked_at_ <= kFreshAnswerTimeMax;
  if (outcome.ok()) {
    move_to(is_fresh || !known ? outcome.revision : std::min(outcome.revision, *known));
  } else if (start_->is_present() && known) {
    move_to(*known);  // A cluster that takes no writes may still be read.
  } else if (!client::is_retryable(outcome.code)) {
    return fail(outcome.error());
  }
  parts_.connection.wake();
}

Subscription::Source PlainSubscription::source() {
  if (!is_running_) is_running_ = place() && (!parts_.entry.since || has_all_prefixes());
  return {is_running_ ? &parts_.feed : nullptr};
}

void PlainSubscription::on_nothing_to_send() {
  if (is_draining_) parts_.connection.shut();
}

void PlainSubscription::tick(Instant now) {
  Subscription::tick(now);
  if (start_ && !place() && !is_asking_) find_start();
  if (place() && !is_running_) parts_.connection.wake();
}

void PlainSubscription::drain() {
  is_draining_ = true;
  parts_.connection.wake();
}

}  // namespace paxledger::zeromq
