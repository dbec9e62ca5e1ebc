#include "servers/zeromq/subscribers/plain_subscription.hpp"

#include "servers/zeromq/subscribers/since.hpp"

namespace paxledger::zeromq {
namespace {

// If the cluster takes longer to say where "now" is, messages may have been stored meanwhile.
constexpr Duration kFreshAnswerTimeMax = std::chrono::milliseconds(500);

}  // namespace

void PlainSubscription::on_subscribe() {
  if (start_) return;
  start_ = since_of(parts_.entry).value_or(kv::Moment());
  if (start_ == client::kSinceAll) {
    place_ = Revision(0);  // The feed skips from there to what is left.
    return;
  }
  asked_at_ = parts_.services.loop.now();
  known_when_asked_ = parts_.services.timeline.newest();
  find_start();
}

void PlainSubscription::find_start() {
  const client::FeedQuery query{.topic = parts_.entry.topic, .since = *start_, .skips_gaps = true};
  finder_ = std::make_shared<client::Feed>(parts_.services.client, query);
  finder_->start(
      callbacks_.posted([this](const client::Outcome& outcome) { on_start_found(outcome); }));
}

void PlainSubscription::on_start_found(const client::Outcome& outcome) {
  std::exchange(finder_, nullptr)->close();
  if (!outcome.ok()) {
    if (!client::is_retryable(outcome.code)) fail(outcome.error());
    return;
  }
  place_ = outcome.revision;
  const bool is_late = parts_.services.loop.now() - asked_at_ > kFreshAnswerTimeMax;
  if (!known_when_asked_) {
    // The front stores nothing before it has seen its first revision.
    place_ = std::min(*place_, parts_.services.timeline.first().value_or(*place_));
  } else if (is_late) {
    place_ = std::min(*place_, *known_when_asked_);
  }
  parts_.connection.wake();
}

SharedFeed* PlainSubscription::source() {
  if (!is_running_) is_running_ = place_ && (!parts_.entry.since || has_all_prefixes());
  return is_running_ && !is_draining_ ? &parts_.feed : nullptr;
}

void PlainSubscription::tick(Instant /*now*/) {
  if (start_ && !place_ && !finder_) find_start();
  if (place_ && !is_running_) parts_.connection.wake();
}

void PlainSubscription::drain() {
  is_draining_ = true;
  parts_.connection.shut();
}

}  // namespace paxledger::zeromq
