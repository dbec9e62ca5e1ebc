#include "network/net/peers/outflow.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace paxledger::net {

namespace {

// Less leaves within a resend interval, also at 5 Mbit/s for eight peers.
constexpr std::uint64_t kFewSegmentsBytes = 8192;
// Enough for TCP to repeat a lost segment once, together with two round trips.
constexpr Duration kStuckAfter = std::chrono::milliseconds(400);
constexpr Duration kLingerMax = std::chrono::seconds(1);

}  // namespace

void Outflow::count_backlog(const TcpState& tcp) {
  const std::uint64_t before = std::exchange(acknowledged_bytes_, tcp.bytes_acknowledged);
  backlog_bytes_ -= std::min(backlog_bytes_, tcp.bytes_acknowledged - before);
  backlog_bytes_ = std::max(backlog_bytes_, tcp.unacknowledged_bytes);
}

// The peer answers once the data is on its disk, and a second copy would take as long as the first.
// So a link stays busy for as long again as it was sending, but at most a second. Not if the
// connection has closed, for then the data may be lost.
Outflow::State Outflow::sample(const std::optional<TcpState>& tcp, Instant now) {
  if (!tcp) *this = {};
  const Instant previous = std::exchange(sampled_at_, now);
  if (!tcp) return {};
  count_backlog(*tcp);
  const bool is_stuck = ack_wait_.sample(*tcp, now) > kStuckAfter + 2 * tcp->round_trip;
  if (arrived_before_ == Instant()) arrived_before_ = now - kLingerMax;  // a new connection

  if (backlog_bytes_ > kFewSegmentsBytes) {
    since_ = std::min(since_, now);
    until_ = std::max(until_, now + std::min(now - since_, kLingerMax));
    if (mark_ && acknowledged_bytes_ >= mark_->acknowledged_bytes) {
      arrived_before_ = mark_->at;
      mark_.reset();
    }
    if (!mark_) mark_ = {acknowledged_bytes_ + backlog_bytes_, std::max(previous, arrived_before_)};
  } else {
    since_ = Instant::never();
    mark_.reset();
    if (now >= until_ && !is_stuck) {
      arrived_before_ = std::max(previous, arrived_before_);
      return {};
    }
  }
  if (is_stuck) return {.stuck = true};
  return {.sending = true, .backlog_age = now - arrived_before_};
}

}  // namespace paxledger::net
