// What one node does for checkpoints, beyond applying the log (docs/decisions/0027).
//
//  1. The leader logs `begin_checkpoint`. After that block, each node copies its tree.
//  2. Each node hashes the copy in the background, signs the digests, and votes to the leader.
//  3. The leader logs `checkpoint`, with the digests on which a majority of the voters agrees.
//  4. Each node compares. If its own are equal, the copy is *verified*: proofs and snapshots are
//     made from it. If not, the node stops serving and rebuilds its state.
//  5. The copy holds every value that is overwritten later. So a node under load soon drops its
//     tree, unless clients ask for proofs. The next proof then needs a new checkpoint.
//
// Full disks stop all of this at step 1. For a backup, each node then signs its applied state
// without the log, and the client collects the signatures (docs/decisions/0069).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "core/engine/io.hpp"
#include "core/engine/settings.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/engine/state/state_copy.hpp"
#include "core/paxos/election.hpp"

namespace paxledger::engine {

class Checkpoints {
 public:
  Checkpoints(const Settings& settings, Instant now);

  // The newest one.
  [[nodiscard]] const std::optional<StateCopy>& verified() const { return verified_; }
  [[nodiscard]] Height verified_height() const {
    return verified_ ? verified_->height() : Height(0);
  }
  // The tree of a checkpoint is never empty: it has the entries of the engine.
  [[nodiscard]] bool has_tree() const { return verified_ && verified_->tree.size() > 0; }
  // Where this node's state differs from the logged checkpoint.
  [[nodiscard]] const std::optional<Height>& wrong_at() const { return wrong_at_; }

  // --- every node ---

  // What a comparison with the log has just shown.
  enum class Finding : std::uint8_t { nothing, verified, wrong };

  // Hands out the next copy, unless one is being hashed. A node that is behind skips some.
  void hash_next(const AppliedState& applied, Output& out);
  [[nodiscard]] Finding on_hashed(StateHashed hashed, const AppliedState& applied, Output& out);
  [[nodiscard]] Finding compare(const AppliedState& applied, Output& out);
  [[nodiscard]] Finding set_wrong(Height at);
  // Asks once, after the peers have had time to contradict the blocks. Precondition: wrong_at().
  void ask_for_rebuild(Instant now, Output& out);

  // A checkpoint at this height or above is needed. Returns whether the leader must be told now.
  [[nodiscard]] bool want(Height at_least, const AppliedState& applied);
  // Whether one is needed so that the log learns this node's signing key.
  [[nodiscard]] bool must_announce_key(const AppliedState& applied, Instant now);
  // This node's wish and vote, where it has any.
  [[nodiscard]] std::vector<paxos::Message> for_leader(const AppliedState& applied,
                                                       bool may_vote) const;

  void drop_unused_tree(AppliedState& applied, Output& out);

  // --- the pace of hashing ---

  // All nodes hash at the same moment, which delays writes if the state is large. So they take
  // their time, unless a node waits for the checkpoint, or the next one is almost due.
  [[nodiscard]] bool may_hash_slowly(const AppliedState& applied, Instant now) const;
  // Returns what the other voters must hear, so that they hurry for this node.
  [[nodiscard]] std::optional<paxos::CheckpointWanted> urge(const AppliedState& applied) const;
  void on_urged(Instant now) { hurries_until_ = now + timing_.election_timeout; }

  // --- without the log ---

  // Hands out a copy of the applied state, unless another copy is being hashed.
  void hash_unlogged(const AppliedState& applied, Output& out);
  // Holds that copy once this node has signed it, until a key changes.
  [[nodiscard]] const std::optional<StateCopy>& unlogged() const { return unlogged_; }
  void drop_outdated_unlogged(const AppliedState& applied, Output& out);

  // --- the leader ---

  // Returns whether the vote is new, and has other digests than this node.
  [[nodiscard]] bool on_vote(NodeId from, const paxos::CheckpointVote& message,
                             const AppliedState& applied);
  // The command to propose, if one is due.
  [[nodiscard]] std::optional<SharedBytes> propose(const AppliedState& applied,
                                                   const paxos::Membership& membership,
                                                   const paxos::Election& election, Instant now);

  void hash_into(StateHasher& hasher) const;

 private:
  [[nodiscard]] Height hashed_height() const {
    return hashed_ ? hashed_->checkpoint.height : Height(0);
  }
  [[nodiscard]] bool is_large(const AppliedState& applied) const {
    return applied.store().memory_bytes() / 2 >= interval_bytes_;
  }
  [[nodiscard]] Finding verify(const StateCopy& logged, Output& out);
  [[nodiscard]] std::optional<ledger::SignedCheckpoint> count_votes(
      Height height, const paxos::Membership& membership, const paxos::Election& election,
      Instant now) const;

  NodeId self_;
  Timing timing_;
  std::size_t interval_bytes_;

  std::optional<StateCopy> hashing_;
  std::optional<StateCopy> hashing_unlogged_;  // never together with `hashing_`
  std::optional<StateCopy> unlogged_;
  std::optional<StateHashed> hashed_;  // the newest result
  std::optional<StateCopy> verified_;
  Height wanted_;
  Instant hurries_until_;
  Instant announce_key_after_;
  std::optional<Height> wrong_at_;
  Instant rebuild_after_;

  std::map<NodeId, StateHashed> votes_;  // the newest of each node
  Instant pause_until_;                  // for more votes, and before the next checkpoint
};

}  // namespace paxledger::engine
