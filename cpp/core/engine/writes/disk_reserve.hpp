// What the cluster admits while the disk of a voter is at its reserve (docs/decisions/0141).
//
// Every node stores every block, so one node can stop growing only if all do. Each node says in its
// heartbeats whether it is at its reserve, and the leader then refuses the commands that store
// values. The state machine knows nothing of this.
//
// A node that is silent or whose disk is full does not grow, and so holds no write back.
#pragma once

#include <string>

#include "base/ids.hpp"
#include "core/kv/commands/operations.hpp"

namespace paxledger::engine {

// Tells whether the operation stores a value or a message. The others are small, and most of them
// are needed to free space or to go on reading: deletes, sessions, leases, locks, the progress of
// groups and subscribers, and administration. A mirror stops at the reserve by itself.
[[nodiscard]] bool needs_disk_room(const kv::Operation& operation);

// Returns why a write is refused, and what to do.
[[nodiscard]] std::string explain_disk_reserve(NodeId node);

}  // namespace paxledger::engine
