// What a replica reports about itself.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/ledger/checkpoint.hpp"
#include "core/paxos/ballot.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::engine {

enum class Role : std::uint8_t { follower, candidate, leader };
[[nodiscard]] std::string_view to_string(Role role);

// Why data for a peer gets no timely answer, although heartbeats pass in both directions.
enum class Holdup : std::uint8_t {
  none,
  slow_link,  // data has been on its way for an election timeout, and bytes still arrive
  slow_disk,  // the peer says that a recent write of its log took an election timeout
  lost_data,  // large packets do not reach the peer
};
[[nodiscard]] std::string_view to_string(Holdup holdup);

struct PeerStatus {
  NodeId node;
  bool heard = false;      // within the election timeout
  Duration silent_for{0};  // since it was last heard; meaningful if ever_heard
  bool ever_heard = false;
  bool non_voting = false;
  paxos::Head head;              // from its last heartbeat
  bool conflicting = false;      // its chain differs from this node's
  bool disk_full = false;        // from its last heartbeat
  bool disk_at_reserve = false;  // the same
  paxos::Versions versions;      // the same
  Height snapshot;               // the same
  bool is_preferred = false;     // the same
  Holdup holdup = Holdup::none;
  bool says_data_is_lost = false;  // its large packets do not reach this node
};

struct Status {
  NodeId self;
  Role role = Role::follower;
  NodeId leader;  // kNobody if none is known
  paxos::Ballot promised;
  Slot chosen;              // all slots up to here are known to be chosen; >= head.height
  paxos::Head head;         // applied
  bool non_voting = false;  // no voter, or one that restores its history
  bool repairing = false;   // restores its history from peers; serves no reads
  std::string repair_reason;
  // The height that ends the repair; 0 if there is none, or it is not known yet.
  Height repair_through;
  bool hears_quorum = false;
  Revision revision;
  std::uint64_t keys = 0;
  std::uint64_t sessions = 0;
  std::uint64_t leases = 0;
  std::uint64_t watches = 0;            // that wait at this node
  std::uint64_t data_bytes = 0;         // memory of the keys and values
  std::uint64_t data_bytes_max = 0;     // the lowest limit of this node and the voters; 0: none
  NodeId data_limit_node;               // the node with that limit
  bool data_full = false;               // writes that grow the data are refused, or soon will be
  std::uint64_t message_bytes = 0;      // disk space of the kept messages
  std::uint64_t message_bytes_max = 0;  // the lowest budget of this node and the voters; 0: none
  NodeId message_limit_node;            // the node with that budget
  std::uint64_t queued_commands = 0;    // waiting to be proposed
  std::uint64_t queued_bytes = 0;
  std::uint64_t slots_in_flight = 0;
  std::uint64_t pending_requests = 0;  // of clients, local and forwarded
  std::uint64_t elections_started = 0;
  std::uint64_t leader_changes = 0;  // as seen by this node
  std::vector<PeerStatus> peers;
  Epoch epoch;
  std::vector<NodeId> voters;                          // of this epoch
  std::optional<ledger::SignedCheckpoint> checkpoint;  // the newest that this node has verified
  Height snapshot;                                     // the newest on disk
  bool disk_full = false;
  bool disk_at_reserve = false;
  paxos::Versions versions;
  bool awaits_peers = false;  // to tell what they have seen of it; it does not vote until then
  Duration oldest_proposal_age{0};  // at a leader; 0 if no proposal is open
  // This node leads, and its oldest proposal has made no progress for Settings::stall_timeout(). It
  // gives way as soon as a majority of the others can do better.
  bool is_stalled = false;
  bool disk_slow = false;  // a recent write of the log took an election timeout
  bool is_preferred = false;
  NodeId detour;  // the peer through which this node reaches the leader, if it needs one
};

// One entry of `paxledger queue`.
struct QueuedItem {
  enum class Stage : std::uint8_t { waiting, forwarded, queued, in_flight, read };
  Stage stage = Stage::waiting;
  Slot slot;  // where it was proposed; 0 unless in_flight
  SessionId session;
  Sequence sequence;
  std::string what;  // e.g. "put alice (8 bytes)"
};

}  // namespace paxledger::engine
