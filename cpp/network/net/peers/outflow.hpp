// Tells whether data for a peer is still on its way, has only just arrived, or is stuck.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/time.hpp"
#include "network/net/sockets/tcp_state.hpp"

namespace paxledger::net {

// Watches one outgoing connection, by samples of what the kernel knows about it. Make a new one for
// each connection.
class Outflow {
 public:
  // A packet was handed to libzmq. The kernel sees it only later, and a large one only in parts.
  void on_sent(std::size_t bytes) { backlog_bytes_ += bytes; }

  struct State {
    bool sending = false;
    bool stuck = false;       // bytes wait, and the peer's kernel acknowledges none
    Duration backlog_age{0};  // while sending: all older data has arrived
  };
  // `tcp` is nothing without a connection. A message may be older than its packet, but not older
  // than the sample before its packet was sent.
  [[nodiscard]] State sample(const std::optional<TcpState>& tcp, Instant now);

 private:
  // All messages from before `at` have arrived once the peer has acknowledged `acknowledged_bytes`.
  struct Mark {
    std::uint64_t acknowledged_bytes = 0;
    Instant at;
  };

  void count_backlog(const TcpState& tcp);

  AckWait ack_wait_;
  std::uint64_t backlog_bytes_ = 0;       // sent and not acknowledged, without ZeroMQ's framing
  std::uint64_t acknowledged_bytes_ = 0;  // at the last sample
  Instant sampled_at_;
  Instant since_ = Instant::never();  // the link has been sending
  Instant until_;                     // it counts as sending
  std::optional<Mark> mark_;
  Instant arrived_before_;  // all older messages have arrived
};

}  // namespace paxledger::net
