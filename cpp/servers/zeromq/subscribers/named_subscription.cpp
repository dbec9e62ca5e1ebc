#include "servers/zeromq/subscribers/named_subscription.hpp"

namespace paxledger::zeromq {
namespace {

// With this many messages without a receipt, it waits for one.
constexpr std::uint64_t kUnconfirmedMax = 50'000;

using SocketReturn = SocketReceipts::Return;

}  // namespace

NamedSubscription::NamedSubscription(const Parts& parts, Shared& shared)
    : Subscription(parts),
      shared_(shared),
      receipts_(parts.connection, parts.services.loop, parts.entry, [this] { settle_soon(); }) {
  std::optional<Left> left = shared_.absences.claim(receipts_);
  if (!left) return;
  attach(std::move(left->name));
  former_prefixes_ = std::move(left->prefixes);
  is_probing_ = true;
  move_to(name_->before_last(name_->unsettled()));
  if (receipts_.returned() != SocketReturn::probing) end_probe();
}

NamedSubscription::~NamedSubscription() {
  if (!name_ || is_probing_) return;
  settle();
  std::optional<Absence> absence = receipts_.absence(is_inside_message());
  if (!absence || is_draining_ || name_->error()) return;
  name_->when_changed(nullptr);
  name_->take_back(std::min(receipts_.unreceived(), sent_));
  absence->kept.messages = name_->unsettled();
  shared_.absences.add(std::move(*absence), {std::move(name_), prefixes()});
}

void NamedSubscription::on_subscribe() {
  if (name_) return;
  const EntryParts entry{parts_.services, parts_.tally, parts_.entry};
  attach(std::make_unique<NamedPlace>(entry, shared_.circles));
  if (has_sent_probe_) name_->note_filler();
}

void NamedSubscription::attach(std::unique_ptr<NamedPlace> name) {
  name_ = std::move(name);
  const auto changed = [this] {
    if (name_->error()) return fail(*name_->error());
    parts_.connection.wake();
  };
  name_->when_changed(changed);
  changed();
}

void NamedSubscription::end_probe() {
  is_probing_ = false;
  const PrefixSet former = std::exchange(former_prefixes_, {});
  if (receipts_.returned() == SocketReturn::same_socket) {
    // The socket sends its prefixes only when its program next calls it. libzmq aborts if its full
    // queue gets room before a message has come, so do not wait for them.
    for (const std::string& prefix : former) add_prefix(prefix);
    is_running_ = true;
    if (has_sent_probe_) name_->note_filler();
    return resume_at(name_->before_last(0));
  }
  name_.reset();
  if (!prefixes().empty()) on_subscribe();
}

// --- sending ------------------------------------------------------------------------------------

void NamedSubscription::resume_at(Revision place) {
  move_to(place);
  own_feed_.reset();
  const client::StoredPlace& start = name_->start();
  if (place < start.kept_through) own_feed_.emplace(parts_.services, parts_.entry.topic, 0, start);
}

Subscription::Source NamedSubscription::source() {
  if (is_probing_ && receipts_.returned() != SocketReturn::probing) end_probe();
  if (!name_ || is_draining_ || room() == 0) return {};
  if (is_probing_) return {&parts_.feed, true};
  if (name_->begin_new_round()) resume_at(name_->start().after);

  is_running_ = !prefixes().empty() && (is_running_ || has_all_prefixes());
  if (!is_running_ || !name_->is_held()) return {};
  if (*place() >= std::max(name_->start().kept_through, name_->start().received)) own_feed_.reset();
  return {own_feed_ ? &*own_feed_ : &parts_.feed};
}

// Messages that a socket has received are not missed.
bool NamedSubscription::looks_closer_at_gap() {
  if (own_feed_ || is_probing_ || *place() >= name_->start().received) return false;
  own_feed_.emplace(parts_.services, parts_.entry.topic, 0, name_->start());
  return true;
}

std::uint64_t NamedSubscription::room() const {
  if (is_probing_) return has_sent_probe_ ? 0 : 1;
  return receipts_.unconfirmed() < kUnconfirmedMax ? receipts_.room() : 0;
}

void NamedSubscription::on_sent(Page::Messages run, std::size_t bytes) {
  receipts_.note_sent(run.size(), bytes);
  if (is_probing_) {
    has_sent_probe_ = true;
    return;
  }
  sent_ += run.size();
  name_->note_sent(run);
}

void NamedSubscription::on_slice_done(Revision last_message) {
  receipts_.ask();
  if (is_probing_) return;
  name_->note_read(*place(), last_message);
  if (receipts_.unconfirmed() == 0) settle_soon();
}

void NamedSubscription::on_nothing_to_send() {
  if (is_draining_ && receipts_.unconfirmed() == 0) parts_.connection.shut();
}

// --- receipts -----------------------------------------------------------------------------------

void NamedSubscription::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  if (event == zmtp::Event::pong) return receipts_.on_pong(decoder.data());
  Subscription::on_event(event, decoder);
}

// One read can bring thousands of acknowledgements.
void NamedSubscription::settle_soon() {
  if (std::exchange(is_settling_due_, true)) return;
  parts_.services.loop.defer(callbacks_.guarded([this] {
    is_settling_due_ = false;
    if (name_ && !is_probing_) settle();
    parts_.connection.wake();
  }));
}

void NamedSubscription::settle() {
  name_->settle(receipts_.take_settled(), std::min(receipts_.unconfirmed(), sent_));
}

Revision NamedSubscription::reached() const {
  const std::uint64_t on_their_way = std::min(receipts_.unconfirmed(), sent_);
  return on_their_way == 0 ? *place() : name_->before_last(on_their_way);
}

// --- time and the end ---------------------------------------------------------------------------

void NamedSubscription::tick(Instant now) {
  Subscription::tick(now);
  if (name_ && !is_draining_) name_->tick();
  if (own_feed_) own_feed_->tick();
  if (!is_running_ && has_all_prefixes()) parts_.connection.wake();
  if (sent_ > 0 && is_caught_up()) shared_.circles = 0;
}

void NamedSubscription::drain() {
  is_draining_ = true;
  parts_.connection.wake();
}

void NamedSubscription::add_to(EntryReport& report) const {
  if (!name_) return;
  if (name_->is_held()) return Subscription::add_to(report);
  if (name_->waits_for_reader()) ++report.waiting_readers;
}

}  // namespace paxledger::zeromq
