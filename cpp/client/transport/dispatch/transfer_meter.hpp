// Tells a slow link from a silent node, while large requests or replies travel on one connection.
//
// Either looks like a node that does not answer, but a copy would only make a slow link slower.
// There are two signs of life. The counters of TCP show bytes that move between client and node.
// A large write may then take seconds between the nodes, so a small local read probes the node.
//
// Invariants:
//  1. At most one probe lacks its reply.
//  2. Two measurements are compared only if no reply has come between them.
//  3. A probe's reply extends the wait only by the time that the bytes need on a slow link.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "client/transport/dispatch/request_table.hpp"
#include "network/net/sockets/tcp_state.hpp"

namespace paxledger::client {

// What a node has been sent, and has not answered.
struct Backlog {
  std::size_t requests = 0;      // in Phase::sent, without parked polls
  std::size_t bytes = 0;         // of their commands
  Clock::time_point last_reply;  // or the first request after a pause
};

class TransferMeter {
 public:
  // Returns whether bytes have arrived since the previous measurement.
  [[nodiscard]] bool measured(const net::TcpState& tcp, Clock::time_point now);
  // Makes the next measurement the first one.
  void restart() { tcp_.reset(); }
  // Is called for every reply. Returns whether the reply is that to the probe.
  [[nodiscard]] bool take_reply(std::uint64_t id, Clock::time_point now);

  // Queues a probe if the request is a write that waits in a large and silent backlog.
  void probe_if_silent(const Request& request, const Backlog& backlog, RequestIds& ids,
                       Clock::time_point now);
  // Whether moving bytes explain why the request has no answer yet.
  [[nodiscard]] bool is_on_its_way(const Request& request, const Backlog& backlog,
                                   Clock::time_point now) const;

  [[nodiscard]] bool has_unsent() const { return unsent_.has_value(); }
  [[nodiscard]] bool add_unsent(wire::RequestWriter& packet) { return move_into(packet, unsent_); }
  void forget_connection();

 private:
  std::optional<net::TcpState> tcp_;        // the last measurement since the last reply
  Clock::time_point last_transfer_;         // of a part of a large packet, in either direction
  std::optional<wire::GetRequest> unsent_;  // the probe
  std::uint64_t probe_id_ = 0;              // 0 unless a probe lacks its reply
  Clock::time_point last_probe_reply_;
};

}  // namespace paxledger::client
