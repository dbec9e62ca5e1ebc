// Hashes the messages that a replica stores, for its fingerprint (base/state_hasher.hpp).
#pragma once

#include "base/state_hasher.hpp"
#include "core/paxos/ballot.hpp"
#include "core/paxos/messages.hpp"
#include "core/paxos/records.hpp"

namespace paxledger::paxos {

inline void hash_into(StateHasher& hasher, const Ballot& ballot) {
  const auto& [epoch, round, node] = ballot;
  hasher.add(epoch, round, node);
}
inline void hash_into(StateHasher& hasher, const Head& head) {
  const auto& [height, hash] = head;
  hasher.add(height, hash);
}
inline void hash_into(StateHasher& hasher, const Health& health) {
  const auto& [is_preferred, can_lead, is_tested, reaches_leader, disk_slow, hears_you, loses_data,
               is_at_reserve, stuck_bytes] = health;
  hasher.add(is_preferred, can_lead, is_tested, reaches_leader, disk_slow, hears_you, loses_data,
             is_at_reserve, stuck_bytes);
}
inline void hash_into(StateHasher& hasher, const Heartbeat& heartbeat) {
  const auto& [promised, leading, hears_leader, leader, non_voting, head, confirmed, repairing,
               disputed, disk_full, snapshot, versions, data_bytes_max, seen, is_watched, health,
               message_bytes_max] = heartbeat;
  // The engine keeps the versions, the limits and the log position, and hashes them there.
  hasher.add(promised, leading, hears_leader, leader, non_voting, head, confirmed, repairing,
             disputed, disk_full, snapshot, is_watched, health);
}
inline void hash_into(StateHasher& hasher, const AcceptedValue& accepted) {
  const auto& [slot, ballot, value] = accepted;
  hasher.add(slot, ballot, value);
}
inline void hash_into(StateHasher& hasher, const DurableState& state) {
  const auto& [promised, accepted] = state;
  hasher.add(promised, accepted);
}

}  // namespace paxledger::paxos
