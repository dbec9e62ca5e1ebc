// An event of a real node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/trace/event_kind.hpp"
#include "core/trace/summary.hpp"

namespace paxledger::trace {

struct Event {
  EventKind kind = EventKind::notice;
  Timestamp time;  // by the wall clock
  NodeId node;
  NodeId peer;  // the other end of a message
  // Of a message, the number that tells it from others with its ballot and slot, or 0. Of a record,
  // the ticket of its write. Of a gap, the number of missing events, or 0.
  std::uint64_t id = 0;
  std::string name;  // of a message, record, role, notice or fault
  Summary summary;
  bool is_heartbeat = false;  // or a message of the upkeep, which idle nodes also send

  [[nodiscard]] bool is_of_disk() const {
    return kind == EventKind::log || kind == EventKind::durable;
  }
  // Returns about how much memory the event takes.
  [[nodiscard]] std::size_t bytes() const;
};

// Returns the event of a message, without its time and its node. `kind` is `message` or `arrived`.
[[nodiscard]] Event event_of(EventKind kind, NodeId peer, const paxos::Message& message);

// Returns the line for people, from after the node's name on. For example:
//   ← 1  Accept    ballot 1.1.1  slot 7  put alice 555-0100
//        applies block 7  put alice 555-0100
[[nodiscard]] std::string line_of(const Event& event);

}  // namespace paxledger::trace
