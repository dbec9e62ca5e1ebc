// The inputs and outputs of a replica.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "core/engine/state/state_copy.hpp"
#include "core/kv/changes/block_record.hpp"
#include "core/kv/changes/change_page.hpp"
#include "core/kv/consistency.hpp"
#include "core/kv/leases/lease_list.hpp"
#include "core/kv/runs/message_page.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/ledger/block.hpp"
#include "core/paxos/messages.hpp"
#include "core/paxos/records.hpp"

namespace paxledger::engine {

// A client's command. The reply carries `request`. The client gives up at `deadline`; the replica
// replies no_quorum or timeout before.
struct ClientCommand {
  RequestKey request;
  SharedBytes command;
  Instant deadline;
};

struct Lookup {
  SharedBytes key;
};
struct Scan {
  SharedBytes prefix;
  SharedBytes after;
  std::size_t count_max = 0;
  std::size_t bytes_max = 0;
  Height at;  // for a later page: the height in the reply to the first
};

// The value of the reply is a kv::Proof, its height that of the checkpoint.
struct Prove {
  kv::KeyRange range;
  Height known;  // the newest checkpoint that the client has seen, or 0
  Height at;     // as in Scan
  std::size_t bytes_max = 0;
  std::string prefix;  // of all keys that the user may see
  // Asks for the applied state with this node's signature alone, while the log takes no checkpoint.
  bool is_unlogged = false;
  bool knows_runs = true;  // The client knows that the state lacks the bytes of messages.
};

// The reply is as that of a kv::Transaction, with the revision of the state that was read.
struct View {
  SharedBytes transaction;           // well-formed, and without writes
  std::optional<Revision> revision;  // nothing: the newest
  std::size_t page_bytes = 0;        // as in core/kv/transactions/evaluation.hpp
  bool is_for_history = false;       // The reply serves a query of the history; no client sees it.
};
// A watch asks for its next changes. The reply is a kv::ChangePage, or `pruned` with the newest
// revision if the changes are too old for the memory.
struct Poll {
  kv::ChangeQuery query;  // its place is at revision 1 or above
  Instant waits_until;    // for a change
  std::size_t bytes_goal = kv::ChangePageWriter::kBytesGoal;
  bool has_waited = false;
  bool is_turn =
      false;  // of a member (core/engine/watches/idle_members.hpp); a change is a message to take
  // If this is set, the value of the reply is a kv::MessagePage, and `query` only says what to wait
  // for. `pruned` with the newest revision then means that the page must be read from the disk.
  std::shared_ptr<const kv::MessageQuery> messages;
};
struct ClientRead {
  RequestKey request;
  kv::Consistency consistency = kv::Consistency::linearizable;
  std::variant<Lookup, Scan, Prove, View, Poll, kv::LeaseQuery, kv::TopicQuery> what;
  Instant deadline;
};

// --- inputs ---------------------------------------------------------------------------------

// A message arrived from another node.
struct Received {
  NodeId from;
  paxos::Message message;
  Incarnation incarnation = kFirstIncarnation;  // of `from` when it sent the message
  std::uint64_t log_position = 0;  // the same; see core/engine/membership/peer_log_positions.hpp
  std::optional<Timestamp> wall;   // A forwarded command may be proposed in this step.
};
// This node's clients sent commands. `wall` is the wall-clock time.
struct CommandsReceived {
  std::vector<ClientCommand> commands;
  Timestamp wall;
};
struct ReadsRequested {
  std::vector<ClientRead> reads;
};
// All records up to this ticket are durable.
struct Persisted {
  Ticket ticket;
  Timestamp wall;
};
// next_deadline() is due.
struct TimerFired {
  Timestamp wall;
};
// The answer to LoadBlocks: encoded blocks of consecutive heights from `first`, or none.
struct BlocksLoaded {
  NodeId to;
  Height first;
  std::vector<SharedBytes> blocks;
  bool pruned = false;  // block `first` is no longer on disk, or is damaged
};

// The node's own disk has these encoded blocks, behind damage
// (disk/storage/blocks/detached_blocks.hpp). They spare a repairing replica the fetch, if they link
// to its chain.
struct OwnBlocksFound {
  Height first;
  std::vector<SharedBytes> blocks;
};

// The answer to Output::sync_blocks: the blocks up to this height are durable.
struct BlocksSynced {
  Height through;
};

// The state of the disk changed. All are false at the start.
struct DiskChanged {
  // Too many blocks wait to be written: the replica fetches, accepts and proposes nothing.
  bool backlogged = false;
  // The disk is full. The log has some space left for elections. If no majority of the nodes has
  // room, commands are refused.
  bool full = false;
  // The disk has reached its reserve, and is not full (core/engine/writes/disk_reserve.hpp).
  bool at_reserve = false;

  [[nodiscard]] bool lacks_room() const { return full || at_reserve; }
  bool operator==(const DiskChanged&) const = default;
};

// The connection to this peer was closed from the other side, as when its process has ended.
struct ConnectionClosed {
  NodeId peer;
};
// Data is still on its way between this node and the peer. Repeated before each timer while it is.
struct LinkBusy {
  NodeId peer;
  bool sending = false;    // bytes for the peer wait, and some have arrived there lately
  bool receiving = false;  // bytes of an unfinished packet have come lately
  bool stuck = false;      // bytes for the peer wait, and none arrive
  // While `sending`: all data that was sent longer ago than this has arrived, or was lost.
  std::optional<Duration> backlog_age;
};

// An operator wants these nodes, and no others, to be the voters. Answered once they have a leader;
// or with the reason why not, for example because a new node has not fetched the blocks yet.
struct VotersWanted {
  RequestKey request;
  Epoch epoch;  // that the operator has seen; refused in another one
  std::vector<NodeId> nodes;
  Instant deadline;
};
// The cluster has these nodes now, this one included, whether they vote or not.
struct NodesChanged {
  std::vector<NodeId> nodes;
};
// An operator wants this voter to lead. For the leader, which answers once that node leads, or with
// the reason why not (core/engine/membership/succession.hpp).
struct LeadWanted {
  RequestKey request;
  NodeId node;
  Instant deadline;
};
// The process is about to stop: if this node leads, another one takes over at once.
struct HandOver {};

// The answer to Output::hash.
struct StateHashed {
  ledger::Checkpoint checkpoint;
  ledger::Signature signature;
};

// The answer to Output::snapshot, whether it was written or not. Or a damaged one was removed.
struct SnapshotsChanged {
  Height newest;  // on disk; 0 if there is none
};

// Blocks are about to be pruned (core/kv/commands/prune.hpp), which takes a snapshot above this
// height. The replica makes one attempt.
struct SnapshotWanted {
  Height above;
};

// The log keeps pruned values until this slot is applied. It may hold a proposal that was never
// chosen, so an idle cluster would not get there. The replica asks for one checkpoint.
struct SlotWanted {
  Slot slot;
};

// The upkeep wants this kv::Carry or kv::DropFinished in the log, so that old blocks can go. A
// leader proposes it once, unless a newer one replaces it first. Other nodes ignore it.
struct CleanupWanted {
  SharedBytes command;
};

// The answer to LoadSnapshot.
struct SnapshotLoaded {
  NodeId to;
  paxos::SnapshotPiece piece;
};

// The answer to Output::snapshot_piece: where the partial file ends.
struct SnapshotStored {
  Height height;
  std::uint64_t offset = 0;
};

// The answer to Output::raise_directory: it is durable.
struct DirectoryRaised {
  Version version;
};

// Clients of this node need the lowest cluster version, or no longer do. Not held at the start.
struct VersionHeld {
  bool is_held = false;
};

using Input = std::variant<Received, CommandsReceived, ReadsRequested, Persisted, TimerFired,
                           BlocksLoaded, BlocksSynced, DiskChanged, VotersWanted, NodesChanged,
                           HandOver, StateHashed, SnapshotsChanged, SnapshotLoaded, SnapshotStored,
                           ConnectionClosed, LinkBusy, DirectoryRaised, VersionHeld, SnapshotWanted,
                           OwnBlocksFound, LeadWanted, SlotWanted, CleanupWanted>;

// --- outputs --------------------------------------------------------------------------------

// Records to write in order, and the messages to send once all records are durable.
struct Persist {
  Ticket ticket;
  std::vector<paxos::DurableRecord> records;
  std::vector<paxos::Envelope> send_after;
  [[nodiscard]] bool empty() const { return records.empty(); }
};

struct Reply {
  RequestKey request;
  std::variant<kv::CommandResult, kv::ScanPage, kv::ChangePage> what;
  Height height;        // the replica's height when it answered
  std::string message;  // for people, if something went wrong
};

// Read about `bytes_max` bytes of blocks from `first` on, for a peer.
struct LoadBlocks {
  NodeId to;
  Height first;
  std::size_t bytes_max = 0;
};

// Read a piece of a snapshot for a peer. If that snapshot is gone, the first piece of the newest.
struct LoadSnapshot {
  NodeId to;
  Height height;
  std::uint64_t offset = 0;
};

// What pruning must leave on disk.
struct Retention {
  Height majority;  // the blocks above this height, which the snapshots of a majority have reached
  Height in_use;    // this snapshot, which a peer fetches, and the blocks above it; 0: none

  bool operator==(const Retention&) const = default;
};

// A line for the node's log.
struct Notice {
  enum class Level : std::uint8_t { info, warning, error };
  Level level = Level::info;
  std::string text;
};

struct Output {
  // The cluster has this version, which the program does not know. The caller ends the process,
  // and carries out nothing else of this output.
  std::optional<Version> unknown_version;
  // Raise the directory to this version before new_blocks are stored, then pass DirectoryRaised.
  std::optional<Version> raise_directory;
  std::vector<paxos::Envelope> send_now;
  Persist persist;
  // Blocks that were applied, whether this node derived or fetched them. Append them to the block
  // files, in this order.
  std::vector<ledger::Block> new_blocks;
  std::vector<kv::BlockRecord> records;  // one for each of them
  std::vector<Reply> replies;
  std::vector<LoadBlocks> loads;
  // Make all blocks so far durable now, then pass BlocksSynced.
  bool sync_blocks = false;
  std::vector<Notice> notices;
  // A majority has another block at this height or below. The caller quarantines the blocks from
  // there on and starts a new replica.
  std::optional<Height> diverged_at;
  // A majority has another state at this checkpoint. The caller quarantines the snapshots from
  // there on and starts a new replica.
  std::optional<Height> wrong_state_at;

  // The directory was put back to an older state. The caller starts a new incarnation.
  bool outdated = false;

  // Work for the background.
  std::optional<StateCopy> hash;      // compute the state digest, sign, and pass StateHashed
  std::vector<kv::Tree> released;     // destroy them, which may take long
  std::optional<StateCopy> snapshot;  // sync the blocks, write it, and pass SnapshotsChanged
  std::vector<LoadSnapshot> snapshot_loads;
  // Store it, and pass SnapshotStored. After the last piece, start a new replica instead.
  std::optional<paxos::SnapshotPiece> snapshot_piece;

  void clear() { *this = Output{}; }
};

}  // namespace paxledger::engine
