#include "servers/zeromq/senders/publisher.hpp"

namespace paxledger::zeromq {
namespace {

// This keeps all batches of a PublishQueue under way, and one more ready.
constexpr std::uint64_t kAheadBytes = std::uint64_t{6} << 20;
constexpr std::uint64_t kStopBytes = std::uint64_t{32} << 20;
// An election takes less.
constexpr Duration kOutageAfter = std::chrono::seconds(1);

}  // namespace

Publisher::Publisher(const EntryParts& parts, Hooks hooks)
    : services_(parts.services),
      resume_(std::move(hooks.resume)),
      forwarder_(
          services_, parts.tally,
          Journal(services_.journals,
                  JournalEntry{services_.client.host().random(), parts.settings.topic,
                               parts.settings.address.text()}),
          {.confirmed = [this] { review(); }, .lose_requests = std::move(hooks.lose_requests)}),
      ahead_bytes_(kAheadBytes) {}

void Publisher::add(std::string_view value, PublishQueue::Stored stored) {
  forwarder_.append(value, std::move(stored));
  backlog_.set(forwarder_.bytes());
  if (std::exchange(is_write_due_, true)) return;
  services_.loop.defer(callbacks_.guarded([this] {
    is_write_due_ = false;
    forwarder_.write();
    was_ahead_ = was_ahead_ || is_ahead();
  }));
}

void Publisher::tick() {
  forwarder_.tick();
  review();
}

void Publisher::begin_stop() {
  bytes_at_stop_ = backlog_.bytes() + kStopBytes;
  resume_();
}

void Publisher::finish() {
  callbacks_.drop_all();
  forwarder_.close();
}

// After an outage, PUSH sockets get half of what the cluster stores. So the backlog shrinks, and
// they need not wait until it is gone.
void Publisher::review() {
  const std::uint64_t before = backlog_.bytes();
  backlog_.set(forwarder_.bytes());
  const std::uint64_t now = backlog_.bytes();
  if (forwarder_.time_without_progress() >= kOutageAfter) {
    ahead_bytes_ = UINT64_MAX;
  } else {
    const std::uint64_t stored = before - std::min(before, now);
    const std::uint64_t lowered = ahead_bytes_ - std::min(ahead_bytes_, stored / 2);
    ahead_bytes_ = std::clamp(lowered, kAheadBytes, now + kAheadBytes);
  }
  if (was_ahead_ && !is_full()) resume_();
  was_ahead_ = is_ahead();
}

}  // namespace paxledger::zeromq
