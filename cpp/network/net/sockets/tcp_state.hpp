// What the kernel knows about a TCP connection, and whether that means an outage.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.hpp"

namespace paxledger::net {

struct TcpState {
  std::uint64_t unacknowledged_bytes = 0;  // written, whether sent or not (SIOCOUTQ)
  std::uint64_t bytes_acknowledged = 0;
  std::uint64_t bytes_received = 0;  // whether read or not
  std::uint32_t segments_received = 0;
  Duration round_trip{};
  Duration silence{};          // since data or an acknowledgement last came
  bool window_closed = false;  // data waits until the other process reads
};

// Nothing if the descriptor is not a TCP socket.
[[nodiscard]] std::optional<TcpState> tcp_state(int descriptor);

// Measures how long sent bytes have waited without any of them being acknowledged.
class AckWait {
 public:
  // Returns that time, as far as the samples show it. It is 0 while the other process does not
  // read, because then the network is not at fault.
  [[nodiscard]] Duration sample(const TcpState& state, Instant now);

 private:
  std::uint64_t acknowledged_bytes_ = 0;
  std::optional<Instant> since_;
};

// Tells an outage from a paused or slow process, whose kernel still answers
// (docs/decisions/0007). Precondition: the connection sends a keepalive after one idle second.
class OutageDetector {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(250);
  // With the kInterval that confirms it, long enough for two keepalives.
  static constexpr Duration kSilenceMax = std::chrono::milliseconds(2250);

  [[nodiscard]] bool is_outage(const TcpState& state, Instant now);
  // Returns the time until the next call of is_outage(). It is longer than kInterval only while the
  // connection has nothing to send, so ask again within kInterval after sending.
  [[nodiscard]] Duration pause_after(const TcpState& state);

 private:
  std::uint32_t segments_ = 0;
  std::optional<Instant> heard_;  // when segments_ changed
  Duration longest_gap_{};        // between segments, while the window is closed
  AckWait ack_wait_;
  bool suspected_ = false;
};

}  // namespace paxledger::net
