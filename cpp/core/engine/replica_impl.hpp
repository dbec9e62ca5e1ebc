// The implementation of Replica.
//
// step() passes one input to its handler on(), then advance() does everything that has become
// possible. Each section below names the file that has the handlers of its subject.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/engine/catch_up/block_sync.hpp"
#include "core/engine/catch_up/catch_up.hpp"
#include "core/engine/catch_up/history_votes.hpp"
#include "core/engine/catch_up/snapshot_catch_up.hpp"
#include "core/engine/checkpoints/checkpoints.hpp"
#include "core/engine/checkpoints/snapshot_schedule.hpp"
#include "core/engine/checkpoints/snapshot_transfer.hpp"
#include "core/engine/consensus/health.hpp"
#include "core/engine/consensus/links.hpp"
#include "core/engine/consensus/log_progress.hpp"
#include "core/engine/consensus/roles.hpp"
#include "core/engine/membership/peer_log_positions.hpp"
#include "core/engine/membership/planned_change.hpp"
#include "core/engine/membership/succession.hpp"
#include "core/engine/membership/version_gate.hpp"
#include "core/engine/reads/answers.hpp"
#include "core/engine/reads/reads.hpp"
#include "core/engine/replica.hpp"
#include "core/engine/step.hpp"
#include "core/engine/writes/admission.hpp"
#include "core/engine/writes/batch_roots.hpp"
#include "core/engine/writes/data_limit.hpp"
#include "core/engine/writes/requests.hpp"
#include "core/paxos/acceptor.hpp"
#include "core/paxos/election.hpp"
#include "core/paxos/learner.hpp"

namespace paxledger::engine {

class Replica::Impl {
 public:
  Impl(paxos::Membership first, Settings settings, Recovered recovered, Seed seed, Instant now);

  void step(Input input, Instant now, Output& out);
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] Status status(Instant now) const;
  [[nodiscard]] Role role() const {
    if (leader_) return Role::leader;
    return candidate_ ? Role::candidate : Role::follower;
  }
  [[nodiscard]] bool non_voting() const { return is_non_voting(); }
  [[nodiscard]] const paxos::Acceptor& acceptor() const { return acceptor_; }
  [[nodiscard]] std::vector<QueuedItem> queue(std::size_t count_max) const;
  [[nodiscard]] const paxos::Membership& membership() const {
    return applied_.membership().epoch() == Epoch(0) ? first_ : applied_.membership();
  }
  [[nodiscard]] const AppliedState& applied() const { return applied_; }
  [[nodiscard]] const Checkpoints& checkpoints() const { return checkpoints_; }
  [[nodiscard]] Retention retention(Instant now) const;
  [[nodiscard]] const PeerLogPositions& sightings() const { return peer_log_positions_; }
  void check_invariants() const;
  void hash_into(StateHasher& hasher) const;

 private:
  [[nodiscard]] PeerStatus status_of(NodeId node, Instant now) const;

  // --- steps and timers (replica.cpp) ---
  void on(Received& input);
  void on(Persisted& input);
  void on(TimerFired& input);
  void on(DiskChanged& input) { log_.on_disk_changed(input, now_); }
  void on(LinkBusy& input) { links_.on_busy(input, now_); }
  void advance();
  void resend_unanswered();
  [[nodiscard]] bool is_busy() const;

  // --- elections and ballots (replica_ballots.cpp) ---
  void on(ConnectionClosed& input);
  void on(NodeId from, const paxos::Heartbeat& heartbeat);
  void on(NodeId from, const paxos::PreVote& message);
  void on(NodeId from, const paxos::PreVoteReply& message);
  void on(NodeId from, const paxos::Prepare& message);
  void on(NodeId from, const paxos::Promise& message);
  void on(NodeId from, const paxos::Accept& message);
  void on(NodeId from, const paxos::Accepted& message);
  void on(NodeId from, const paxos::Nack& message);
  [[nodiscard]] paxos::Heartbeat own_heartbeat() const;
  // The leader with `ballot` has applied all slots up to `through`.
  void hear_decided(paxos::Ballot ballot, Slot through);
  void watch_election();
  // Whether the candidate may be waiting for promises or blocks that are on their way.
  [[nodiscard]] bool candidate_receives() const;
  void campaign(paxos::Ballot ballot);
  void abandon_candidacy();
  void lead_if_elected();
  void step_down(const std::string& reason);
  void end_leadership();
  void follow(paxos::Ballot ballot);
  void step_down_for(paxos::Ballot ballot);
  void propose_batch(const std::vector<SharedBytes>& commands);
  void propose(paxos::Value value);
  void propose_recovered();
  // Refuses a ballot below the promise of this node (Paxos Made Simple §2.2, P1a).
  bool refuses(NodeId from, paxos::Ballot ballot);
  [[nodiscard]] bool window_has_room() const;
  void accept_from(NodeId leader, const paxos::Accept& message);
  void resend_accepts();
  void resend_pre_votes();
  void resend_prepares();
  [[nodiscard]] paxos::Promise promise_report(paxos::Ballot ballot, Slot first) const;

  // --- stalls, and the way to the leader (replica_health.cpp) ---
  void on(NodeId from, const paxos::LinkProbe& message);
  void on(NodeId from, const paxos::LinkProbeAck& message);
  void watch_health();
  // Precondition of these two: this node leads.
  void suspect_silent_voters();
  // The size of the oldest proposal if it is stalled, or else 0.
  [[nodiscard]] std::size_t stalled_bytes();
  // A leader that refuses writes for full disks has no stall to report: it names those disks.
  [[nodiscard]] bool is_stalled() const {
    return leader_ && health_.own().stuck_bytes > 0 && !counts_silent_full_disk();
  }
  // Where a follower sends commands and reads: to the leader, to a peer that passes them on, or to
  // kNobody.
  [[nodiscard]] NodeId way_to_leader() const;
  // Whether this node takes the commands and reads of `peer`.
  [[nodiscard]] bool serves(NodeId peer) const {
    return leader_ || health_.relays_for(peer, this_step());
  }
  // Sends blocks or a piece of a snapshot, and tests the link if the same was lost before.
  void send_fetched(NodeId to, paxos::Message message);
  // The leader, or the way to it, has changed.
  void send_requests_again();

  // --- history (replica_history.cpp) ---
  void on(BlocksLoaded& input);
  void on(OwnBlocksFound& input);
  void on(NodeId /*from*/, const paxos::UpkeepMessage& /*message*/) {}
  void on(BlocksSynced& input) { blocks_.on_synced(input.through, applied_.height()); }
  void on(NodeId from, const paxos::FetchBlocks& message);
  void on(NodeId from, const paxos::Blocks& message);
  void apply_chosen();
  void on_applied(AppliedState::Applied applied);
  // Precondition: this node has reached the height of the peer's head.
  void compare_head(NodeId from, const paxos::Heartbeat& heartbeat);
  void compare_reached_heads();
  // The chains of `from` and this node were compared.
  void on_compared(NodeId from, Height at, bool is_new_conflict);
  void catch_up(bool urgent);
  void fetch_blocks(NodeId peer);
  // Whether the value of the next slot may be on its way from the leader.
  [[nodiscard]] bool awaits_accept() const;
  // Returns whether all blocks were valid, and some were new.
  bool apply_fetched(NodeId from, const paxos::Blocks& message);
  // Returns whether the node leaves `run` aside, to fetch the snapshot of `from`.
  bool catch_up_by_snapshot(NodeId from, const std::vector<ledger::Block>& run);
  void watch_repair();
  [[nodiscard]] bool is_disputed() const { return history_votes_.is_disputed(applied_.height()); }
  // Whether this node may lack parts of the history, or has a wrong one.
  [[nodiscard]] bool is_incomplete() const {
    return !is_member() || blocks_.is_repairing() || is_disputed() || checkpoints_.wrong_at() ||
           applied_.is_unconfirmed();
  }
  [[nodiscard]] std::string repair_reason() const;

  // --- membership (replica_members.cpp) ---
  void on(VotersWanted& input);
  void on(NodesChanged& input);
  [[nodiscard]] bool is_member() const {
    return membership().contains(paxos::Member{settings_.self, settings_.incarnation});
  }
  // A voter votes only once the block that made it one is on its disk. The nodes of the epoch
  // before may be gone by then.
  [[nodiscard]] bool is_non_voting() const {
    return !is_member() || blocks_.synced() < applied_.epoch_began() || checkpoints_.wrong_at() ||
           acceptor_.promised().epoch > membership().epoch() ||  // it lost blocks
           !peer_log_positions_.may_vote() || !blocks_.may_vote(applied_.height());
  }
  // Votes count between nodes of one epoch only.
  [[nodiscard]] bool votes_on(const paxos::Ballot& ballot) const {
    return ballot.epoch == membership().epoch() && !is_non_voting();
  }
  void begin_epoch();
  void find_voters();
  // What had to wait until this node votes in the epoch that began.
  void vote_in_new_epoch();
  [[nodiscard]] bool is_changing_voters() const { return leader_->is_ending() || change_.next(); }
  void propose_change();
  void end_change();
  [[nodiscard]] std::optional<Slot> find_change(
      const std::map<Slot, paxos::AcceptedValue>& values) const;

  // --- handing the lead over (replica_succession.cpp) ---
  void on(LeadWanted& input);
  void on(HandOver& input);
  void on(NodeId from, const paxos::TakeOver& message);
  void watch_preferred();
  // Precondition: a succession is under way.
  void hand_over();
  // kNobody if there is no other voter.
  [[nodiscard]] NodeId best_successor() const;

  // --- forwarded commands (replica_forwards.cpp) ---
  void on(NodeId from, const paxos::Forward& message);
  void on(NodeId from, const paxos::ForwardReply& message);
  void on(NodeId from, const paxos::ForwardCheck& message);
  void on(NodeId from, const paxos::ForwardMissing& message);
  // The request keeps waiting if there is no way to a leader.
  void forward(std::uint64_t id);
  void forward_waiting();
  void check_forwards();

  // --- commands (replica_requests.cpp) ---
  void on(CommandsReceived& input);
  // Answers a command at once if it must be refused or its result is known. Else adds it to
  // requests_, and queues or forwards it.
  void answer_or_add(Origin origin, SharedBytes command, Instant expires);
  void propose_queued();
  // Refuses the commands that do not fit into the memory or the disks. Empty if the next one must
  // wait.
  [[nodiscard]] std::vector<SharedBytes> cut_batch();
  // `at_reserve` is the node whose disk is the reason, or kNobody for the data limit.
  void refuse_growth(const Origin& origin, bool is_only_copy, NodeId at_reserve);
  void refuse_messages(const Origin& origin, bool is_only_copy, std::string why);
  // Returns a voter whose disk is at its reserve, or kNobody.
  [[nodiscard]] NodeId voter_at_reserve() const;
  void refuse_late();
  void answer_late(const Requests::Request& request);
  void resolve(CommandKey key, const kv::CommandResult& result);
  void answer(const Origin& origin, const kv::CommandResult& result, std::string message);
  void refuse(const Origin& origin, ErrorCode code, std::string message);
  void expire();
  // Gives up its role, and refuses all that waits.
  void stop_serving(const std::string& reason);

  // --- reads (replica_reads.cpp) ---
  void on(ReadsRequested& input);
  void on(NodeId from, const paxos::ReadIndexRequest& message);
  void on(NodeId from, const paxos::ReadIndexReply& message);
  void on(NodeId from, const paxos::ReadProbe& message);
  void on(NodeId from, const paxos::ReadProbeAck& message);
  void route_read(ClientRead&& read, bool needs_round);
  void refuse_read(const Reader& reader, ErrorCode code, std::string message);
  void drive_reads();
  void resend_read_round();
  void send_probe();
  void count_ack(std::uint64_t probe, NodeId from);
  void confirm_reads(std::uint64_t round, Slot index);
  // Answers the watches that new blocks have woken. A leader lets its followers answer theirs.
  void answer_watches();
  void answer_read(const ClientRead& read);
  void await_checkpoint(const ClientRead& read, Height needed);

  // --- room for topics (replica_topic_room.cpp) ---
  // Precondition of the first three: this node leads, and plans no change of the voters.
  void propose_failure_limit();
  void propose_drops();
  void plan_next_drops();
  [[nodiscard]] TopicRoom topic_room() const;

  // --- leases (replica_leases.cpp) ---
  void propose_for_leases();

  // --- commands of the upkeep (replica_cleanup.cpp) ---
  void on(CleanupWanted& input);
  void propose_cleanup();

  // --- checkpoints and snapshots (replica_checkpoints.cpp) ---
  void on(StateHashed& input);
  void on(NodeId from, const paxos::CheckpointWanted& message);
  void on(NodeId from, const paxos::CheckpointVote& message);
  void watch_checkpoints();
  void act_on(Checkpoints::Finding finding);
  void want_checkpoint(Height at_least);
  void tell_leader_of_checkpoint();
  void propose_checkpoint();

  void on(SnapshotsChanged& input) { snapshots_.on_changed(input); }
  void on(SnapshotWanted& input);
  void on(SlotWanted& input);
  void on(SnapshotLoaded& input);
  void on(SnapshotStored& input);
  void on(NodeId from, const paxos::FetchSnapshot& message);
  void on(NodeId from, const paxos::SnapshotPiece& piece);
  [[nodiscard]] bool is_snapshot_due() const;
  void write_snapshot();
  // Asks for the next piece if that is due. Returns whether a snapshot is being fetched.
  bool fetch_snapshot();

  // --- versions and the log positions of peers (replica_versions.cpp) ---
  void on(DirectoryRaised& input);
  void on(VersionHeld& input) { gate_.hold(input.is_held); }
  void hear_standing(paxos::Member from, const paxos::Heartbeat& heartbeat);
  void watch_versions();
  void propose_version();
  void add_first_version(Version first, std::vector<SharedBytes>& commands) const;
  // Proposes the next step that turns the keys of messages into runs.
  void propose_conversion();
  // Answers the command, and returns true, if topic_gate.hpp refuses it.
  [[nodiscard]] bool refuse_for_topics(const Origin& origin, const kv::Command& command);
  // Answers the command, and returns true, if it needs a higher version.
  [[nodiscard]] bool refuse_for_version(const Origin& origin, const kv::Command& command);
  [[nodiscard]] Version version() const { return applied_.store().version(); }

  // --- output (replica.cpp) ---
  void send(NodeId to, paxos::Message message);
  void send_to_peers(const paxos::Message& message);
  void send_to_voters(const paxos::Message& message);
  // Returns the ticket under which the record becomes durable.
  Ticket persist(paxos::DurableRecord record);
  void send_once_durable(NodeId to, paxos::Message message);
  [[nodiscard]] Step this_step() const {
    return {settings_, membership(), election_, applied_, checkpoints_, now_, *out_};
  }
  void notice(Notice::Level level, std::string text) { this_step().notice(level, std::move(text)); }
  // How many nodes have a full disk, if the others are not a majority; else 0.
  [[nodiscard]] std::size_t full_disks() const;
  // Whether that number includes a voter that is no longer heard, and so may have room by now.
  [[nodiscard]] bool counts_silent_full_disk() const;
  [[nodiscard]] std::string describe_full_disks() const;
  // Whether this node may run for leader: its disk is fast enough, and not full. If no majority has
  // room, a node with a full disk may lead, since reads need a leader too.
  [[nodiscard]] bool disk_keeps_up() const {
    return log_.keeps_up(settings_.timing.election_timeout, now_) &&
           (!log_.disk().full || full_disks() > 0);
  }
  [[nodiscard]] Slot applied_slot() const { return slot_of(applied_.height()); }

  paxos::Membership first_;  // counts until the log names the voters
  Settings settings_;
  std::vector<NodeId> voters_;  // the peers that vote in this epoch
  Links links_;
  HealthWatch health_{settings_};

  // Durable state, including records that are still being written.
  paxos::Acceptor acceptor_;
  LogProgress log_;

  // The role: candidate_, leader_, or neither for a follower.
  paxos::Election election_;
  std::optional<Candidacy> candidate_;
  std::optional<Leadership> leader_;

  PlannedChange change_;
  Succession succession_;
  bool runs_next_ = false;  // for leader, as soon as it votes
  std::optional<paxos::Prepare> postponed_prepare_;

  // The history.
  AppliedState applied_;
  BlockSync blocks_;
  paxos::Learner learner_;
  BatchRoots roots_;
  CatchUp catch_up_;
  SnapshotCatchUp snapshot_catch_up_;
  HistoryVotes history_votes_;
  // Set once a majority has another history: the reason, with which all requests are refused.
  std::optional<std::string> diverged_;
  Checkpoints checkpoints_;
  SnapshotSchedule snapshots_;
  SnapshotTransfer transfer_;

  VersionGate gate_;
  std::uint64_t id_base_;  // that this node would propose
  PeerLogPositions peer_log_positions_;

  // Clients.
  Requests requests_;
  Admission admission_;
  DataLimit data_limit_{settings_.self, settings_.limits.data_bytes_max};
  LowestLimit message_limit_{settings_.self, settings_.limits.message_bytes_max};
  Reads reads_;
  Answers answers_{settings_.limits};
  Slot told_applied_;  // the followers have been sent that it is applied

  Instant heartbeat_at_;
  Instant retry_at_;
  std::set<NodeId> invalid_senders_;  // peers whose invalid messages were reported
  Timestamp wall_;

  // The current step.
  Instant now_;
  Output* out_ = nullptr;
};

}  // namespace paxledger::engine
