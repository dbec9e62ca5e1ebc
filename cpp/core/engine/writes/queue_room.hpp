// The rules that let a full queue drain, from cluster version 4 on (docs/decisions/0081).
//
//  1. New work must fit below the data limit together with the *reserve*: what all unfinished
//     messages add if they fail. New work is a publish, a further group, or a rewind.
//  2. What a worker needs in order to finish messages may exceed the limit. Each such command has a
//     bound of its own, which failures do not use up.
#pragma once

#include "core/engine/writes/queue_census.hpp"

namespace paxledger::engine {

// A view of the leader's state, for judging one command.
struct QueueRoom {
  const kv::StateMachine& store;
  QueueCensus& census;
  std::uint64_t limit = 0;
  std::uint64_t in_flight = 0;  // the most bytes that the commands before this one add

  // Returns what the command adds to the load.
  [[nodiscard]] QueueLoad demand_of(const kv::Operation& operation) const;
  // Rule 1, for a command that adds `growth` bytes to the data and `reserve` to the reserve.
  [[nodiscard]] bool fits(const kv::Operation& operation, std::uint64_t growth,
                          std::uint64_t reserve) const;

  enum class Exemption : std::uint8_t { none, after_those_in_flight, now };
  // Rule 2, for a command that does not fit below the limit.
  [[nodiscard]] Exemption exemption_of(const kv::Operation& operation, std::uint64_t growth) const;
};

}  // namespace paxledger::engine
