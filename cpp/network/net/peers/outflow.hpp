// Tells whether data for a peer is still on its way, has only just arrived, or is stuck.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/time.hpp"
#include "network/net/sockets/tcp_state.hpp"

namespace paxledger::net {

// Watches one outgoing connection, by samples of what the kernel knows about it.
class Outflow {
 public:
  struct State {
    bool sending = false;
    bool stuck = false;       // bytes wait, and the peer's kernel acknowledges none
    Duration backlog_age{0};  // while sending: all older data has arrived
  };
  // `tcp` is nothing without a connection. `queued_bytes` wait in front of the kernel.
  [[nodiscard]] State sample(const std::optional<TcpState>& tcp, std::size_t queued_bytes,
                             Instant now);

 private:
  // All data of `at` has arrived once the peer has acknowledged so many bytes.
  struct Mark {
    std::uint64_t acknowledged_bytes = 0;
    Instant at;
  };

  AckWait ack_wait_;
  Instant since_ = Instant::never();  // the link has been sending
  Instant until_;                     // it counts as sending
  std::optional<Mark> mark_;
  std::optional<Instant> arrived_before_;  // all older data has arrived
};

}  // namespace paxledger::net
