#include "servers/zeromq/subscribers/named_subscription.hpp"

#include "servers/zeromq/subscribers/since.hpp"

namespace paxledger::zeromq {
namespace {

// With this many messages without a receipt, it waits for one.
constexpr std::uint64_t kUnconfirmedMax = 50'000;

}  // namespace

NamedSubscription::~NamedSubscription() {
  if (subscriber_) subscriber_->close(parts_.services.errands.begin());
}

void NamedSubscription::on_subscribe() {
  if (!std::exchange(has_subscribed_, true)) open();
}

void NamedSubscription::open() {
  const config::ZeromqEntry& entry = parts_.entry;
  waiting_since_ = parts_.services.loop.now();
  const client::SubscriberStart start = is_since_pruned_ ? client::kSinceAll : since_of(entry);
  subscriber_ = client::Subscriber::open(parts_.services.client, entry.topic, entry.subscriber,
                                         {.ttl_ms = kLeaseTtlMs, .start = start});
  subscriber_->start(callbacks_.posted([this](const client::Outcome& outcome) {
    if (client::is_retryable(outcome.code)) return subscriber_.reset();  // tick() tries again.
    if (outcome.code == ErrorCode::pruned && !std::exchange(is_since_pruned_, true))
      return subscriber_.reset();
    follow_position();
  }));
}

void NamedSubscription::follow_position() {
  const Result<client::Subscriber::Position> position = subscriber_->position();
  if (!position) return fail(position.error());
  if (position->round != position_.round) begin_round(position->place);
  if (position_.is_held) waiting_since_ = parts_.services.loop.now();
  position_ = *position;
  subscriber_->when_changed(position_, callbacks_.posted([this] { follow_position(); }));
  parts_.connection.wake();
}

void NamedSubscription::begin_round(const client::StoredPlace& place) {
  place_ = place.after;
  last_message_ = gap_through_ = {};
  unsettled_before_ += unsettled_.size();
  unsettled_.clear();
  own_feed_.reset();
  own_through_ = std::max(place.kept_through, place.received);
  if (place.after < own_through_) own_feed_.emplace(parts_.services, parts_.entry.topic, 0, place);
}

SharedFeed* NamedSubscription::source() {
  is_running_ = has_prefixes() && (is_running_ || has_all_prefixes());
  if (!is_running_ || !position_.is_held || is_draining_) return nullptr;
  if (receipts_.unconfirmed() >= kUnconfirmedMax) return nullptr;
  if (*place_ >= own_through_) own_feed_.reset();
  return own_feed_ ? &*own_feed_ : &parts_.feed;
}

void NamedSubscription::on_sent(const Page& page, const std::vector<Revision>& numbers) {
  unsettled_.insert(unsettled_.end(), numbers.begin(), numbers.end());
  // The end of a gap is stored as soon as a message is, so that `status` sees it passed.
  last_message_ = std::max({last_message_, page.last_number(), gap_through_});
  receipts_.note_sent(numbers.size());
  const std::string context = receipts_.take_ping();
  if (!context.empty() && parts_.connection.peer().has_commands)
    zmtp::append_ping(parts_.connection.out(), context);
  if (numbers.empty()) settle();
}

void NamedSubscription::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  if (event != zmtp::Event::pong) return Subscription::on_event(event, decoder);
  receipts_.on_pong(decoder.data());
  settle();
  parts_.connection.wake();
}

void NamedSubscription::on_output_empty() {
  if (!parts_.connection.peer().has_commands && receipts_.unconfirmed() > 0) {
    receipts_.confirm_all();
    settle();
  }
  if (is_draining_ && receipts_.unconfirmed() == 0) parts_.connection.shut();
  Subscription::on_output_empty();
}

void NamedSubscription::settle() {
  const std::size_t settled = receipts_.take_settled();
  const std::size_t earlier = std::min(settled, unsettled_before_);
  unsettled_before_ -= earlier;
  invariant(settled - earlier <= unsettled_.size(), "only messages that were sent are settled");
  unsettled_.erase(unsettled_.begin(),
                   unsettled_.begin() + static_cast<std::ptrdiff_t>(settled - earlier));
  if (!place_) return;
  const Revision done = unsettled_.empty() ? *place_ : Revision(unsettled_.front().value() - 1);
  subscriber_->advance(position_.round, std::min(done, last_message_));
  subscriber_->pass(position_.round, done);
  if (!receipts_.holds_back()) return;

  // The messages without a receipt are the last ones that it has sent.
  const std::size_t open = std::min<std::size_t>(receipts_.unconfirmed(), unsettled_.size());
  const Revision received =
      open == 0 ? *place_ : Revision(unsettled_[unsettled_.size() - open].value() - 1);
  subscriber_->note_received(position_.round, received, last_message_);
}

void NamedSubscription::tick(Instant /*now*/) {
  if (has_subscribed_ && !subscriber_ && !is_draining_) open();
  if (own_feed_) own_feed_->tick();
  if (!is_running_ && has_all_prefixes()) parts_.connection.wake();
}

void NamedSubscription::drain() {
  is_draining_ = true;
  parts_.connection.wake();
}

void NamedSubscription::add_to(EntryReport& report) const {
  if (position_.is_held) return Subscription::add_to(report);
  // In an outage, it waits for the cluster and not for another reader.
  if (has_subscribed_ && parts_.services.heard_at > waiting_since_) ++report.waiting_readers;
}

}  // namespace paxledger::zeromq
