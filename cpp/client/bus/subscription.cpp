#include "client/bus/subscription.hpp"

#include "base/try.hpp"
#include "core/kv/leases/leases.hpp"

namespace paxledger::client {
namespace {

Result<void> check_subscription(const SubscriptionQuery& query) {
  if (!query.is_prefix) {
    RETURN_IF_ERROR(recipes::check_name("topic", query.topic));
  } else if (!query.topic.empty()) {
    RETURN_IF_ERROR(recipes::check_name("prefix of topics", query.topic));
  }
  if (!query.subscriber) return {};
  if (query.is_prefix) {
    return Error{ErrorCode::bad_request, "a named subscriber reads one topic, and not a prefix"};
  }
  RETURN_IF_ERROR(recipes::check_name("subscriber", *query.subscriber));
  return kv::check_ttl(query.ttl_ms);
}

// The feed has named `since`, which moves a subscriber only in a rewind.
Error with_rewind(Error error) {
  if (error.code == ErrorCode::pruned) error.message += ", if you rewind the subscriber with it";
  return error;
}

}  // namespace

Result<std::shared_ptr<Subscription>> Subscription::open(Client& client, SubscriptionQuery query,
                                                         const CallOptions& call) {
  RETURN_IF_ERROR(check_subscription(query));
  return std::make_shared<Subscription>(client, std::move(query), call);
}

Subscription::Subscription(Client& client, SubscriptionQuery query, const CallOptions& call)
    : background_(client.background()), query_(std::move(query)), call_(call) {
  if (query_.subscriber) {
    subscriber_ =
        Subscriber::open(client, query_.topic, *query_.subscriber, {query_.ttl_ms, query_.since});
    return;
  }
  FeedQuery feed{query_.topic, query_.is_prefix,
                 query_.since.value_or(kv::Moment{Revision(0), {}})};
  if (!query_.since) feed.kept_through = kAllKept;
  feed_ = std::make_shared<Feed>(client, std::move(feed), call_);
}

void Subscription::start(const Client::Callback& done) {
  const auto held = background_->lock();
  if (!subscriber_) return feed_->start(done);
  if (start_outcome_) return done(*start_outcome_);
  start_waiters_.push_back(done);
  if (start_waiters_.size() > 1) return;
  subscriber_->start([self = shared_from_this()](const Outcome& outcome) {
    self->start_outcome_ = outcome;
    const auto waiting = std::exchange(self->start_waiters_, {});
    for (const Client::Callback& each : waiting) each(outcome);
  });
}

Result<bool> Subscription::follow_subscriber() {
  if (!subscriber_) return true;
  ASSIGN_OR_RETURN(position, subscriber_->position());
  if (background_->client() == nullptr) return client_was_closed();
  if (std::exchange(position_, position).round == position.round) return position.is_held;

  batch_.reset();
  delivered_ = acknowledged_ = {};
  const FeedQuery query{.topic = query_.topic,
                        .since = {position.place.after, {}},
                        .kept_through = position.place.kept_through,
                        .received = position.place.received,
                        .is_place_stored = true};
  const auto old =
      std::exchange(feed_, std::make_shared<Feed>(*background_->client(), query, call_));
  feed_->start(ignore_outcome);
  if (old) old->close();
  return position.is_held;
}

Result<std::optional<Subscription::Delivery>> Subscription::take() {
  const auto held = background_->lock();
  ASSIGN_OR_RETURN(may_deliver, follow_subscriber());
  if (!may_deliver) return std::optional<Delivery>();
  while (!has_message()) {
    pass_if_acknowledged();
    auto batch = feed_->take();
    if (!batch) return subscriber_ ? with_rewind(batch.error()) : batch.error();
    if (!*batch) return std::optional<Delivery>();
    batch_ = std::move(*batch);
    next_ = 0;
  }
  const FeedMessage& message = batch_->messages[next_++];
  delivered_ = message.number;
  return std::optional(Delivery{message, position_.round, batch_});
}

void Subscription::when_ready(std::function<void()> ready) {
  const auto held = background_->lock();
  const bool may_deliver = !subscriber_ || position_.is_held;
  if (may_deliver && has_message()) return ready();
  waiters_.add(std::move(ready));

  // Each source has at most one waiter, however often the other one wakes the reader.
  const auto wake_and_clear = [weak = weak_from_this()](bool Subscription::*is_awaited) {
    return [weak, is_awaited] {
      const auto self = weak.lock();
      if (!self) return;
      (*self).*is_awaited = false;
      self->waiters_.wake();
    };
  };
  if (subscriber_ && !std::exchange(awaits_subscriber_, true)) {
    subscriber_->when_changed(position_, wake_and_clear(&Subscription::awaits_subscriber_));
  }
  if (may_deliver && !std::exchange(awaits_feed_, true)) {
    feed_->when_ready(wake_and_clear(&Subscription::awaits_feed_));
  }
}

Result<std::optional<Subscription::Delivery>> Subscription::wait(std::optional<Duration> timeout) {
  Result<std::optional<Delivery>> taken = std::optional<Delivery>();
  const auto has_any = [&] {
    taken = take();
    return !taken || taken->has_value();
  };
  block_until(
      has_any, [this](const auto& ready) { when_ready(ready); }, timeout);
  return taken;
}

Result<void> Subscription::ack(Revision number, std::uint64_t round) {
  if (!subscriber_) return {};
  const auto held = background_->lock();
  RETURN_IF_ERROR(subscriber_->position());
  if (round != position_.round) return {};
  invariant(number <= delivered_, "only a delivered message is acknowledged");
  acknowledged_ = std::max(acknowledged_, number);
  subscriber_->advance(round, number);
  pass_if_acknowledged();
  return {};
}

void Subscription::pass_if_acknowledged() {
  if (!subscriber_ || !batch_ || has_message() || acknowledged_ < delivered_) return;
  subscriber_->pass(position_.round, batch_->through);
}

void Subscription::close(const Client::Callback& done) {
  const auto held = background_->lock();
  batch_.reset();
  if (subscriber_) subscriber_->close(done);
  if (feed_) feed_->close();
  if (!subscriber_) done({});
}

}  // namespace paxledger::client
