// The event loop's view of the writes to the log. Each replica gets a new one.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "base/invariant.hpp"
#include "servers/node/peers/pending_sends.hpp"

namespace paxledger::node {

// Invariant: a write is submitted before it is durable, and durable() never falls.
class LogWrites {
 public:
  // Holds the messages back until the write is durable.
  void submit(Ticket ticket, std::vector<paxos::Envelope> send_after) {
    invariant(ticket > durable_, "a new write is not durable yet");
    sends_.add(ticket, std::move(send_after));
  }

  // Notes the progress of the log thread, and returns the messages that may leave now.
  [[nodiscard]] std::vector<paxos::Envelope> confirm(Ticket durable, std::uint64_t position) {
    invariant(durable > durable_, "durable tickets rise");
    durable_ = durable;
    position_ = position;
    return sends_.release(durable);
  }

  [[nodiscard]] Ticket durable() const { return durable_; }
  // Peers remember this position of the log. It is 0 before the first write of this replica.
  [[nodiscard]] std::uint64_t position() const { return position_; }
  [[nodiscard]] std::size_t under_way() const { return sends_.tickets(); }

 private:
  PendingSends sends_;
  Ticket durable_;
  std::uint64_t position_ = 0;
};

}  // namespace paxledger::node
