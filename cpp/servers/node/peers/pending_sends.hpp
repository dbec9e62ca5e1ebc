// Messages that wait for the disk.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "base/ids.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::node {

// engine::Persist::send_after holds messages that promise what its records say, such as a vote.
// They wait here until the log reports the records' ticket as durable.
//
// Invariants:
//  1. Tickets rise from one add() to the next.
//  2. release(t) returns the messages of all tickets up to t, in order, each message once.
class PendingSends {
 public:
  void add(Ticket ticket, std::vector<paxos::Envelope> messages);
  [[nodiscard]] std::vector<paxos::Envelope> release(Ticket durable);

  // Counts the log writes that are not durable yet.
  [[nodiscard]] std::size_t tickets() const { return messages_.size(); }

 private:
  std::map<Ticket, std::vector<paxos::Envelope>> messages_;
  Ticket newest_;
};

}  // namespace paxledger::node
