// The vocabulary of identities. One type per concept, used by every module.
#pragma once

#include <cstdint>

#include "base/strong_id.hpp"

namespace paxledger {

// A member of the cluster, as named in cluster.yaml (1, 2, 3, …). Zero is nobody.
using NodeId = StrongId<struct NodeIdTag, std::uint32_t>;
inline constexpr NodeId kNobody{0};

// Identifies a cluster: derived from its name (ledger::cluster_id), so that messages and
// directories of another cluster are recognised.
using ClusterId = StrongId<struct ClusterIdTag, std::uint64_t>;

// A random number that a node draws with its data directory. A node that lost its disk is a new
// incarnation: the votes that it forgot count for the old one only (docs/decisions/0025).
using Incarnation = StrongId<struct IncarnationTag, std::uint64_t>;
// That of all nodes of a new cluster.
inline constexpr Incarnation kFirstIncarnation{1};

// Counts the memberships of a cluster; the first is 1. Zero: the node has not read any yet.
using Epoch = StrongId<struct EpochTag, std::uint32_t>;

// The set of features that a cluster has, or that a program knows
// (core/engine/membership/version_gate.hpp).
using Version = StrongId<struct VersionTag, std::uint32_t>;
// That of a ledger that has no `raise_version` yet.
inline constexpr Version kFirstVersion{1};
// The lowest that a node serves. Only stored blocks and directories have a lower one.
inline constexpr Version kVersionMin{5};

// Position in the replicated log; the first slot is 1.
using Slot = StrongId<struct SlotTag, std::uint64_t>;

// Position of a block in the chain. Block n holds what was chosen at slot n; height 0 is genesis.
using Height = StrongId<struct HeightTag, std::uint64_t>;

constexpr Height height_of(Slot slot) {
  return Height(slot.value());
}
constexpr Slot slot_of(Height height) {
  return Slot(height.value());
}

// The major part of the ballots of one epoch. Round 0 is "never promised".
using Round = StrongId<struct RoundTag, std::uint64_t>;

// A client session: the next number of a counter in the replicated state; zero is "no session".
using SessionId = StrongId<struct SessionIdTag, std::uint64_t>;

// Position of a command within its session; the first is 1.
using Sequence = StrongId<struct SequenceTag, std::uint64_t>;

// Counts the changes of the key-value map, over the whole history; the first is 1.
using Revision = StrongId<struct RevisionTag, std::uint64_t>;

// A lease: a number that the cluster gives out once.
using LeaseId = StrongId<struct LeaseIdTag, std::uint64_t>;
inline constexpr LeaseId kNoLease{0};

// Microseconds that the applied blocks have accumulated (core/ledger/cluster_clock.hpp).
using ClusterTime = StrongId<struct ClusterTimeTag, std::uint64_t>;

// A batch of records handed to the log; tickets become durable in rising order.
using Ticket = StrongId<struct TicketTag, std::uint64_t>;

// A client request inside one node. Meaningful to that node only.
using RequestKey = StrongId<struct RequestKeyTag, std::uint64_t>;

}  // namespace paxledger
