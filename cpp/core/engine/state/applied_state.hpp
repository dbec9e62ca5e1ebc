// The result of all applied blocks: the head of the chain, the voters, the state machine,
// checkpoints, and recent heads.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/state_hasher.hpp"
#include "core/engine/settings.hpp"
#include "core/engine/state/state_copy.hpp"
#include "core/engine/writes/batch.hpp"
#include "core/kv/changes/block_record.hpp"
#include "core/kv/changes/recent_changes.hpp"
#include "core/kv/runs/recent_messages.hpp"
#include "core/kv/state_machine.hpp"
#include "core/ledger/block.hpp"
#include "core/ledger/chain.hpp"
#include "core/ledger/cluster_clock.hpp"
#include "core/ledger/history_tree.hpp"
#include "core/paxos/membership.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::engine {

// Invariants:
//  1. The state machine has applied exactly the commands of the blocks 1 … height().
//  2. hash_at() knows every height from height() - kRecentHeads (or the snapshot, or 0) to
//  height().
class AppliedState {
 public:
  static constexpr std::size_t kRecentHeads = 4096;
  // How many checkpoints a consistency proof can reach back.
  static constexpr std::uint64_t kSummariesMax = 65'536;

  explicit AppliedState(ClusterId cluster);
  // The state of a snapshot. Precondition: the tree has the digest of the record. Errors: damaged.
  static Result<AppliedState> restore(StateCopy copy);

  struct Applied {
    ledger::Block block;
    std::vector<kv::Command> commands;       // those that are well-formed; views into block.ops
    std::vector<kv::CommandResult> results;  // one for each of them
    kv::BlockRecord record;
    std::vector<kv::Tree> released;  // as in Output
  };

  // Applies the value that was chosen at slot height() + 1.
  Applied apply_batch(const Batch& batch);

  // Applies a block from a block file or a peer. Precondition: from ledger::decode_block.
  // Errors: damaged (does not link); the state is unchanged then.
  Result<Applied> apply_block(const ledger::Block& block);

  [[nodiscard]] Height height() const { return chain_.height(); }
  [[nodiscard]] paxos::Head head() const { return {chain_.height(), chain_.hash()}; }
  [[nodiscard]] std::optional<Digest> hash_at(Height height) const;
  [[nodiscard]] const kv::StateMachine& store() const { return store_; }
  [[nodiscard]] const kv::RecentChanges& recent_changes() const { return recent_changes_; }
  [[nodiscard]] const kv::RecentMessages& recent_messages() const { return recent_messages_; }
  void keep_recent_changes(std::size_t bytes_max) { recent_bytes_max_ = bytes_max; }
  // For a node that gets no blocks. Takes about a millisecond.
  void sweep_leases() { store_.sweep_leases(4096); }
  // Returns the time that the next block would have with this proposal.
  [[nodiscard]] ClusterTime time_of(const ledger::Proposal& proposal) const {
    return ledger::ClusterClock(clock_).advance(proposal);
  }
  // Before the first block, this is the membership of epoch 0.
  [[nodiscard]] const paxos::Membership& membership() const { return membership_; }
  // The block that began this epoch; 0 in the first one.
  [[nodiscard]] Height epoch_began() const { return epoch_began_; }

  // The last block that changed a key.
  [[nodiscard]] Height changed_at() const { return changed_at_; }

  // The checkpoint that was begun and whose digests the log does not have yet, and the one before.
  [[nodiscard]] const std::optional<StateCopy>& open_checkpoint() const { return open_; }
  [[nodiscard]] const std::optional<StateCopy>& logged_checkpoint() const { return logged_; }
  // Copies the applied state for a checkpoint that the log will not get. The copy is equal at all
  // nodes of this height. It serves a backup, but restore() may refuse it.
  [[nodiscard]] StateCopy unlogged_checkpoint() const;
  // Precondition: the block that logs checkpoint `height` is applied before these are used again.
  void drop_trees_below(Height height);
  // Empties the tree of the logged checkpoint if it has this height. Rules out check_state().
  void drop_logged_tree(Height height) {
    if (logged_ && logged_->height() == height) logged_->tree = {};
  }
  // Returns the height of the open checkpoint, or else of the logged one, or else 0.
  [[nodiscard]] Height checkpoint_height() const {
    if (open_) return open_->height();
    return logged_ ? logged_->height() : Height(0);
  }
  // After `bytes` of blocks, or a minute with changes. Precondition: none is open.
  [[nodiscard]] bool is_checkpoint_due(std::uint64_t bytes) const;
  // The public key with which a voter signed last; empty if it has not signed yet.
  [[nodiscard]] std::string_view signing_key(NodeId node) const;

  [[nodiscard]] std::uint64_t history_bytes() const { return history_bytes_; }  // of all blocks
  // StateCopy::history_bytes of the snapshot that this state began with.
  [[nodiscard]] std::uint64_t restored_bytes() const { return restored_bytes_; }
  // The block with the checkpoint of that snapshot is still to come, so it could be forged.
  [[nodiscard]] bool is_unconfirmed() const { return open_ && open_->is_signed(); }
  // The first checkpoint that is known to differ from this state.
  [[nodiscard]] std::optional<Height> wrong_at() const { return wrong_at_; }
  // Hashes the logged checkpoint now, for wrong_at(). A replica does that in the background.
  void check_state();

  // Everything else follows from the blocks, to which the head is chained.
  void hash_into(StateHasher& hasher) const {
    hasher.add(chain_, store_, open_, wrong_at_, recent_first_);
  }

 private:
  Applied run(ledger::Block block, const std::vector<std::string_view>& encoded);
  kv::CommandResult run(const kv::Command& command, std::uint32_t position,
                        kv::BlockRecorder& recorder, std::vector<kv::Tree>& released);
  void begin_epoch(paxos::Membership membership);
  void remember_head();
  void begin_checkpoint();
  void log_checkpoint(const kv::LogCheckpoint& command);

  ClusterId cluster_;
  ledger::Chain chain_;
  ledger::HistoryTree history_;
  ledger::ClusterClock clock_;
  kv::StateMachine store_;
  kv::RecentChanges recent_changes_;
  kv::RecentMessages recent_messages_;
  std::size_t recent_bytes_max_ = Limits().recent_bytes_max;
  paxos::Membership membership_{Epoch(0), {}};
  Height epoch_began_;
  std::deque<Digest> recent_;  // hashes of heights recent_first_ … height()
  Height recent_first_;

  std::uint64_t history_bytes_ = 0;
  std::uint64_t restored_bytes_ = 0;
  Height changed_at_;
  Height last_client_block_;       // so that checkpoints alone cause no further ones
  std::uint64_t checkpoints_ = 0;  // ever begun
  ClusterTime checkpoint_time_;    // of the newest
  std::optional<StateCopy> open_;
  std::optional<StateCopy> logged_;
  std::optional<Height> wrong_at_;
};

// The hashes that show that the history of `copy` continues that of the checkpoint at `known`. None
// if there was no such checkpoint. Errors: pruned.
[[nodiscard]] Result<std::string> prove_consistency(const StateCopy& copy, Height known);

}  // namespace paxledger::engine
