// The messages between nodes.
//
// Two words are used strictly: a value is *chosen* at a slot once a quorum has accepted it there,
// and a node has *applied* a slot once it has run the commands of the chosen value.
//
// Messages may be lost, repeated, delayed and reordered. A value is an encoded batch
// (core/engine/writes/batch.hpp), which this module does not look into.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/paxos/ballot.hpp"

namespace paxledger::paxos {

using Value = SharedBytes;

// The newest applied block of a node.
struct Head {
  Height height;
  Digest hash;
  bool operator==(const Head&) const = default;
};

// The cluster versions of a node (core/engine/membership/version_gate.hpp).
struct Versions {
  Version program = kFirstVersion;    // the highest that its program knows
  Version allowed = kFirstVersion;    // the highest that it lets the cluster rise to
  Version directory = kFirstVersion;  // programs below this one refuse its directory
  Version cluster = kFirstVersion;    // as far as it has applied the log

  bool operator==(const Versions&) const = default;
};

// The last that a node has seen of a voter (core/engine/membership/peer_log_positions.hpp). All
// zero: nothing.
struct PeerLogPosition {
  Incarnation incarnation;
  Epoch epoch;                     // in which that incarnation was a voter
  std::uint64_t log_position = 0;  // its log was durable up to here

  bool operator==(const PeerLogPosition&) const = default;
};

// How well the work of a node gets done (core/engine/consensus/health.hpp). That its heartbeat
// arrives proves only that small packets do.
struct Health {
  bool is_preferred = false;  // its configuration wants it to lead
  bool can_lead = false;      // it votes, its disk works, and it knows no reason against its links
  bool is_tested = false;     // its large packets have just reached a majority with working disks
  bool reaches_leader = false;  // it can pass commands and reads on to the leader
  bool disk_slow = false;       // a recent write of its log took an election timeout
  bool hears_you = false;       // it hears the receiver
  bool loses_data = false;      // its large packets do not reach the receiver
  bool is_at_reserve = false;   // its disk has no room beside the reserve, and is not full
  // If the leader fails, the size of the data that does not get through: of the leader's oldest
  // proposal, or of what the sender tried to send to the leader. Otherwise 0.
  std::uint32_t stuck_bytes = 0;

  bool operator==(const Health&) const = default;
};

// Every node sends one to every other node, each heartbeat interval.
struct Heartbeat {
  Ballot promised;            // the sender's promised ballot
  bool leading = false;       // the sender leads with ballot `promised` and hears a majority
  bool hears_leader = false;  // the sender hears a healthy leader (or is it)
  NodeId leader;              // that leader, or kNobody
  bool non_voting = false;    // the sender does not vote
  Head head;                  // the sender's newest applied block
  Height confirmed;  // blocks above this one were copied (core/engine/catch_up/history_votes.hpp)
  bool repairing = false;  // the sender lost its history or gave it up, and fetches it again
  bool disputed = false;   // a peer has another history, and no majority confirms the sender's
  bool disk_full = false;  // the disk of the sender is full
  Height snapshot;         // the newest on the sender's disk
  Versions versions;
  std::uint64_t data_bytes_max = 0;  // the sender's limit; 0: none, or not said
  PeerLogPosition seen;              // of the receiver
  bool is_watched = false;           // clients of the sender wait for changes
  // Programs before 0.6.0 send none. They get no ForwardCheck and no LinkProbe.
  std::optional<Health> health;
  // The sender's budget for messages; 0: none, or not said. It travels only with `health`.
  std::uint64_t message_bytes_max = 0;
};

// Asks whether the sender may run for leader, before it spends a ballot (Raft thesis §9.6). The
// answer promises nothing.
struct PreVote {
  Ballot ballot;  // the ballot that the sender would use
};
struct PreVoteReply {
  Ballot ballot;         // as asked
  bool granted = false;  // the sender hears no healthy leader and has promised nothing higher
  Ballot promised;       // the sender's promised ballot
};

// Phase 1a: asks for a promise of `ballot`, and for what was accepted from `first` on.
struct Prepare {
  Ballot ballot;
  Slot first;
};
struct AcceptedValue {
  Slot slot;
  Ballot ballot;
  Value value;
};
// Phase 1b, sent once the promise is durable. It covers the slots [first, through]; the candidate
// asks for the next part until `complete`.
struct Promise {
  Ballot ballot;
  Slot first;
  Slot through;
  bool complete = false;  // nothing was accepted above `through`
  Slot applied;           // the sender has applied the slots up to here, and does not report them:
                          // fetch the blocks
  std::vector<AcceptedValue> accepted;  // in slot order, all within [first, through]
};

// Phase 2a.
struct Accept {
  Ballot ballot;
  Slot slot;
  Value value;
  Slot applied;  // the leader has applied all slots up to here, so their values are chosen
};
// Phase 2b, sent once the acceptance is durable.
struct Accepted {
  Ballot ballot;
  Slot slot;
};
// The answer to a Prepare, Accept, ReadProbe or leader's Heartbeat below the promise of the sender.
struct Nack {
  Ballot promised;
};

// A client's command, for the leader or for a peer that passes it on. The sender keeps it until it
// is answered. It sends it again after a ForwardMissing, and to the next leader; sessions make that
// safe. A refusal is for one copy: another copy may still be applied.
struct Forward {
  std::uint64_t id = 0;         // chosen by the sender
  std::uint32_t budget_ms = 0;  // time left until the requester gives up
  SharedBytes command;
};
struct ForwardReply {
  std::uint64_t id = 0;
  ErrorCode code = ErrorCode::ok;
  Revision revision;
  SharedBytes value;
};

// Asks whether a Forward without an answer has arrived. It travels behind that Forward, so a slow
// link or a slow leader gets no second copy of the command.
struct ForwardCheck {
  std::uint64_t id = 0;    // of the Forward
  std::uint32_t copy = 0;  // how often the Forward has been sent
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
};
// The answer to a ForwardCheck, if the sender holds neither the command nor its result.
struct ForwardMissing {
  std::uint64_t id = 0;
  std::uint32_t copy = 0;
};

// Linearizable reads at a follower (Raft thesis §6.4, read index).
struct ReadIndexRequest {
  std::uint64_t id = 0;
};
struct ReadIndexReply {
  std::uint64_t id = 0;
  bool confirmed = false;  // false: the sender does not lead, or is overloaded
  Slot index;              // answer the read once this slot is applied
};
// The leader asks whether it still leads; one probe serves all waiting reads.
struct ReadProbe {
  Ballot ballot;
  std::uint64_t probe = 0;
};
struct ReadProbeAck {
  Ballot ballot;
  std::uint64_t probe = 0;
};

// Asks any peer for blocks that it has applied.
struct FetchBlocks {
  Height first;
  std::uint32_t bytes_max = 0;
};
// The answer to FetchBlocks: encoded blocks (ledger::encode_block) of consecutive heights from
// `first`.
struct Blocks {
  Height first;
  std::vector<SharedBytes> blocks;
  Head head;              // the sender's head
  bool disputed = false;  // as in Heartbeat; also if the sender's state is wrong
};

// A leader asks a voter to run at once (Raft thesis §3.10): because it is about to stop, a
// membership change removed it, or an operator or the configuration wants that voter to lead.
struct TakeOver {
  Ballot ballot;  // of the leader
};

// Asks the leader for a checkpoint (core/engine/checkpoints/checkpoints.hpp), unless it has begun
// one that high.
struct CheckpointWanted {
  Height at_least;
};

// For the leader: the sender's digests at the open checkpoint.
struct CheckpointVote {
  SharedBytes value;  // ledger::encode_checkpoint, with the sender's signature
};

// Asks for the next piece of a snapshot.
struct FetchSnapshot {
  Height height;
  std::uint64_t offset = 0;
};

// The answer to FetchSnapshot. The first piece of the newest snapshot also answers a request for
// blocks that were pruned, or for a snapshot that was deleted.
struct SnapshotPiece {
  Height height;
  std::uint64_t offset = 0;
  SharedBytes bytes;
  bool last = false;
};

// A question or an answer about old blocks and their index (disk/upkeep/peers/messages.hpp). A
// replica ignores it.
struct UpkeepMessage {
  std::uint64_t id = 0;  // chosen by the node that asks
  bool is_answer = false;
  SharedBytes bytes;
};

// Tests whether large packets reach a peer (core/engine/consensus/link_tests.hpp).
struct LinkProbe {
  std::uint64_t id = 0;
  SharedBytes bytes;  // zeros
};
struct LinkProbeAck {
  std::uint64_t id = 0;
};

using Message = std::variant<Heartbeat, PreVote, PreVoteReply, Prepare, Promise, Accept, Accepted,
                             Nack, Forward, ForwardReply, ReadIndexRequest, ReadIndexReply,
                             ReadProbe, ReadProbeAck, FetchBlocks, Blocks, TakeOver,
                             CheckpointWanted, CheckpointVote, FetchSnapshot, SnapshotPiece,
                             UpkeepMessage, ForwardCheck, ForwardMissing, LinkProbe, LinkProbeAck>;

// The names of the types of Message, in their order.
inline constexpr std::array<const char*, std::variant_size_v<Message>> kMessageNames = {
    "Heartbeat",     "PreVote",          "PreVoteReply",     "Prepare",
    "Promise",       "Accept",           "Accepted",         "Nack",
    "Forward",       "ForwardReply",     "ReadIndexRequest", "ReadIndexReply",
    "ReadProbe",     "ReadProbeAck",     "FetchBlocks",      "Blocks",
    "TakeOver",      "CheckpointWanted", "CheckpointVote",   "FetchSnapshot",
    "SnapshotPiece", "UpkeepMessage",    "ForwardCheck",     "ForwardMissing",
    "LinkProbe",     "LinkProbeAck"};

[[nodiscard]] inline const char* name_of(const Message& message) {
  return kMessageNames[message.index()];
}

// A message and its receiver.
struct Envelope {
  NodeId to;
  Message message;
};

}  // namespace paxledger::paxos
