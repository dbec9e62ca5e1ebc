// The rules that let workers drain their topics while the data is at its limit
// (docs/decisions/0159).
//
// A waiting message takes no key, but a held or failed one does, and so does a reply.
//
//  1. Takes, and the replies and further messages of a command that acknowledges, may exceed the
//     limit by a quarter.
//  2. The failed messages of one topic may take an eighth of the limit. Beyond that, its groups
//  that
//     have such messages get no new ones (core/kv/topics/failure_limit.hpp).
//  3. Above five quarters of the limit, that holds for every topic, and a group gets one message at
//     a time. So further failures add a few keys for each group, however many topics there are.
//  4. Messages that a group holds as a range may still fail then, and get keys of their own. That
//     stops at twice the limit. They stay in their range, and come again when there is room.
#pragma once

#include <cstdint>

#include "core/kv/state_machine.hpp"

namespace paxledger::engine {

// A view of the leader's state, for judging one command.
struct Draining {
  const kv::StateMachine& store;
  std::uint64_t limit = 0;      // for the data; 0: none
  std::uint64_t in_flight = 0;  // the most bytes that the commands before this one add

  enum class Exemption : std::uint8_t { none, after_those_in_flight, now };
  // Rules 1 and 3, for a command that adds `growth` bytes, and does not fit below the limit. Its
  // messages account for `of_messages` of those bytes.
  [[nodiscard]] Exemption exemption_of(const kv::Operation& operation, std::uint64_t growth,
                                       std::uint64_t of_messages) const;
  // Rules 2 and 3: what kv::LimitFailures should say.
  [[nodiscard]] std::uint64_t failure_limit() const;
  // Rule 4.
  [[nodiscard]] bool forbids(const kv::Operation& operation) const;
};

}  // namespace paxledger::engine
