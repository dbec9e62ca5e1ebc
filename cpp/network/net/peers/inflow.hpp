// Tells whether a packet is arriving. libzmq shows a packet only when it is complete.
#pragma once

#include <cstdint>

#include "base/time.hpp"

namespace paxledger::net {

// Watches one TCP connection that libzmq accepted, and may close at any time.
class Inflow {
 public:
  // A packet has come over `connection`.
  Inflow(int connection, Instant now);

  // A packet has come, over this connection or another.
  void on_packet(int connection, Instant now) {
    if (connection == connection_) packet_at_ = now;
  }
  // Whether bytes have come since the last complete packet, and within the last second.
  [[nodiscard]] bool is_receiving(Instant now) const;

 private:
  int connection_;
  std::uint64_t cookie_;  // tells the socket from a later one with the same descriptor
  Instant packet_at_;
};

}  // namespace paxledger::net
