#include "servers/zeromq/subscribers/named_place.hpp"

#include "servers/zeromq/subscribers/since.hpp"

namespace paxledger::zeromq {

NamedPlace::NamedPlace(const EntryParts& parts, std::uint64_t& circles)
    : parts_(parts), circles_(circles) {
  open();
}

NamedPlace::~NamedPlace() {
  if (has_new_ones_waiting_ && !has_advanced_) ++circles_;
  if (subscriber_) subscriber_->close(parts_.services.errands.begin());
}

// --- the lock -----------------------------------------------------------------------------------

void NamedPlace::open() {
  const config::ZeromqEntry& entry = parts_.settings;
  waiting_since_ = parts_.services.loop.now();
  const client::SubscriberStart start = is_since_pruned_ ? client::kSinceAll : since_of(entry);
  subscriber_ = client::Subscriber::open(parts_.services.client, entry.topic, entry.subscriber,
                                         {.ttl_ms = kLeaseTtlMs, .start = start});
  subscriber_->start(callbacks_.posted([this](const client::Outcome& outcome) {
    if (client::is_retryable(outcome.code)) return subscriber_.reset();
    if (outcome.code == ErrorCode::pruned && !std::exchange(is_since_pruned_, true))
      return subscriber_.reset();
    follow_position();
  }));
}

void NamedPlace::tick() {
  if (!subscriber_) open();
}

void NamedPlace::follow_position() {
  if (position_.is_held) waiting_since_ = parts_.services.loop.now();
  if (const auto position = subscriber_->position()) {
    position_ = *position;
    subscriber_->when_changed(position_, callbacks_.posted([this] { follow_position(); }));
  } else {
    error_ = position.error();
  }
  if (changed_) changed_();
}

bool NamedPlace::waits_for_reader() const {
  return !position_.is_held && parts_.services.heard_at > waiting_since_;
}

bool NamedPlace::begin_new_round() {
  if (std::exchange(round_, position_.round) == position_.round) return false;
  start_ = position_.place;
  fillers_ += std::exchange(unsettled_, {}).size();
  read_through_ = start_.after;
  last_message_ = {};
  return true;
}

// --- the place ----------------------------------------------------------------------------------

void NamedPlace::note_sent(Page::Messages run) {
  for (const Page::Message& message : run) unsettled_.push_back(message.number);
  note_read(run.back().number, run.back().number);
}

void NamedPlace::note_read(Revision place, Revision last_message) {
  read_through_ = place;
  last_message_ = std::max(last_message_, last_message);
}

Revision NamedPlace::before_last(std::uint64_t count) const {
  count = std::min(count, unsettled_.size());
  if (count == 0) return read_through_;
  return Revision(unsettled_.at(unsettled_.size() - count).value() - 1);
}

void NamedPlace::settle(std::uint64_t count, std::uint64_t unconfirmed) {
  const std::uint64_t fillers = std::min(count, fillers_);
  fillers_ -= fillers;
  unsettled_.remove_first(count - fillers);
  if (round_ == 0) return;
  if (count > fillers) {
    has_advanced_ = true;
    circles_ = 0;
  }
  has_new_ones_waiting_ = unconfirmed > 0 && last_message_ > start_.received;

  const Revision done = before_last(unsettled_.size());
  subscriber_->advance(round_, std::min(done, last_message_));
  subscriber_->pass(round_, done);
  if (parts_.settings.resend == 0) return;
  subscriber_->note_received(round_, before_last(unconfirmed), last_message_);
}

void NamedPlace::take_back(std::uint64_t count) {
  read_through_ = before_last(count);
  unsettled_.remove_last(std::min(count, unsettled_.size()));
  fillers_ = 0;
}

}  // namespace paxledger::zeromq
