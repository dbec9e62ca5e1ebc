// Checks checkpoints, proofs and pruning against a state that never was in a snapshot.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/engine/io.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/kv/commands/prune.hpp"
#include "core/ledger/merkle.hpp"
#include "sim/checks/agreed_history.hpp"

namespace paxledger::sim {

// Each function returns "rule: what is wrong", or nothing. The rules:
//  - state: the digests that a node signs, or writes into a snapshot, are those of the decided
//    blocks. A node gives up its state only if it is wrong.
//  - checkpoint: a logged checkpoint has these digests, and a majority of the voters signed it.
//  - proof: a proof verifies, continues the client's checkpoint, and is as fresh as a read.
//  - pruning: a block is pruned only if the policy allows it, after the node has two snapshots that
//    cover it, and a majority of the voters has had one.
class CheckpointCheck {
 public:
  explicit CheckpointCheck(ClusterId cluster) : replayed_(cluster) {}

  // Called after each block of the history.
  std::string follow(const AgreedHistory& history);
  [[nodiscard]] std::string compare(const ledger::Checkpoint& checkpoint) const;
  void signs(NodeId node, Height height) { signers_[height].insert(node); }
  // `floor`: the height that was decided when the read began.
  [[nodiscard]] std::string proves(const engine::Prove& asked, Height floor,
                                   const engine::Reply& reply, const AgreedHistory& history) const;

  void has_snapshot(NodeId node, Height height);
  // A node with the snapshots `own` has pruned the blocks below `first`.
  [[nodiscard]] std::string prunes(Height first, const std::vector<Height>& own,
                                   const paxos::Membership& voters) const;

  // The newest checkpoint in the log; 0 if there is none.
  [[nodiscard]] Height logged() const { return logged_; }
  // The state after all decided blocks.
  [[nodiscard]] const engine::AppliedState& replayed() const { return replayed_; }

  // What a decided block came to. Height 0 has an empty one.
  struct Record {
    Revision revision;
    std::string outcomes;
    kv::PruneMark mark;
  };
  [[nodiscard]] const Record& record(Height height) const { return records_.at(height.value()); }
  [[nodiscard]] kv::PruneMark prune_mark(Height height) const { return record(height).mark; }

 private:
  std::vector<Record> records_{Record()};
  engine::AppliedState replayed_;
  ledger::MerkleFrontier chain_;
  std::map<Height, ledger::Checkpoint> checkpoints_;
  std::map<Height, std::set<NodeId>> signers_;
  std::map<NodeId, Height> snapshots_;  // the highest that each node ever had
  Height logged_;
};

}  // namespace paxledger::sim
