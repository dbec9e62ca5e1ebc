// Tells whether data for a peer is still on its way, or has only just arrived.
#pragma once

#include <algorithm>
#include <optional>

#include "network/net/sockets/tcp_state.hpp"

namespace paxledger::net {

// The peer answers once the data is on its disk, and a second copy would take as long as the first.
// So a link stays busy for as long again as it was sending, but at most a second. Not if the
// connection has closed, for then the data may be lost.
class Outflow {
 public:
  [[nodiscard]] bool is_sending(const std::optional<TcpState>& tcp, Instant now) {
    // Less leaves within a resend interval, also at 5 Mbit/s for eight peers.
    constexpr std::uint64_t kFewSegmentsBytes = 8192;
    if (!tcp) until_ = now;
    if (!tcp || tcp->unacknowledged_bytes <= kFewSegmentsBytes) {
      since_ = Instant::never();
      return now < until_;
    }
    since_ = std::min(since_, now);
    until_ = std::max(until_, now + std::min<Duration>(now - since_, std::chrono::seconds(1)));
    return true;
  }

 private:
  Instant since_ = Instant::never();
  Instant until_;
};

}  // namespace paxledger::net
