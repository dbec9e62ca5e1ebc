#include "network/net/peers/outflow.hpp"

#include <algorithm>
#include <chrono>

namespace paxledger::net {

namespace {

// Less leaves within a resend interval, also at 5 Mbit/s for eight peers.
constexpr std::uint64_t kFewSegmentsBytes = 8192;
// Enough for TCP to repeat a lost segment once, together with two round trips.
constexpr Duration kStuckAfter = std::chrono::milliseconds(400);
constexpr Duration kLingerMax = std::chrono::seconds(1);

}  // namespace

// The peer answers once the data is on its disk, and a second copy would take as long as the first.
// So a link stays busy for as long again as it was sending, but at most a second. Not if the
// connection has closed, for then the data may be lost.
Outflow::State Outflow::sample(const std::optional<TcpState>& tcp, std::size_t queued_bytes,
                               Instant now) {
  if (!tcp) {
    *this = {};
    return {};
  }
  if (ack_wait_.sample(*tcp, now) > kStuckAfter + 2 * tcp->round_trip) {
    since_ = Instant::never();
    until_ = now;
    return {.stuck = true};
  }
  if (tcp->unacknowledged_bytes <= kFewSegmentsBytes) {
    since_ = Instant::never();
    mark_.reset();
    if (now >= until_) {
      arrived_before_ = now;
      return {};
    }
  } else {
    since_ = std::min(since_, now);
    until_ = std::max(until_, now + std::min(now - since_, kLingerMax));
    if (mark_ && tcp->bytes_acknowledged >= mark_->acknowledged_bytes) {
      arrived_before_ = mark_->at;
      mark_.reset();
    }
    if (!mark_) mark_ = {tcp->bytes_acknowledged + tcp->unacknowledged_bytes + queued_bytes, now};
  }
  // The data of a new connection was sent since the last sample, which is less than that ago.
  if (!arrived_before_) arrived_before_ = now - kStuckAfter;
  return {.sending = true, .backlog_age = now - *arrived_before_};
}

}  // namespace paxledger::net
