// What happens in a simulated cluster.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/paxos/ballot.hpp"
#include "core/paxos/messages.hpp"
#include "core/trace/event_kind.hpp"
#include "core/trace/summary.hpp"
#include "sim/world/trace_hash.hpp"

namespace paxledger::sim {

// The simulated time at which every run begins.
inline constexpr Duration kBegin = std::chrono::seconds(1);

struct Event {
  using Kind = trace::EventKind;
  Kind kind = Kind::notice;
  Instant at;
  NodeId node;
  NodeId peer;
  std::uint64_t id = 0;   // of the message, ticket or request; 0: none
  std::string_view name;  // of a message, record, role or fault
  paxos::Ballot ballot;   // of a message, record or role; 0.0: none
  Slot slot;              // of a message, record or block; 0: none
  std::string text;       // all of it, for people
  // As in trace::Summary. Like `text`, they are filled only for listeners that want texts.
  std::string commands;
  std::vector<trace::Reported> reported;

  void take(trace::Summary summary) {
    ballot = summary.ballot;
    slot = summary.slot;
    commands = std::move(summary.commands);
    reported = std::move(summary.reported);
  }
};

// Adds the fields that identify the message.
void add_to(TraceHash& hash, const paxos::Message& message);

}  // namespace paxledger::sim
