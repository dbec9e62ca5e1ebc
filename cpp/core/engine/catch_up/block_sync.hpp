// Which blocks are on disk, and which a node must restore before it votes and serves reads again.
#pragma once

#include <algorithm>
#include <string>

#include "base/invariant.hpp"
#include "core/engine/replica.hpp"
#include "core/engine/step.hpp"

namespace paxledger::engine {

// A node votes again once it has applied all slots whose votes its log does not hold any more. It
// serves reads once all blocks that it ever had are applied and on disk (docs/decisions/0015).
//
// Invariants:
//  1. synced() never decreases, and is at most the applied height.
//  2. A repair begins only with a start, and lasts until the blocks that it needs are on disk.
class BlockSync {
 public:
  // Do not vote where an earlier vote may be lost: a second vote for another value could replace a
  // chosen one. Trimmed acceptances are in blocks; if these blocks are missing, the node does not
  // vote there until it has fetched them. For blocks above, the log still has the acceptances, so
  // they are missing for reads only.
  BlockSync(Height applied, const Recovered& recovered) : synced_(applied) {
    const Height trimmed = height_of(recovered.log_complete_above);
    if (std::max(trimmed, recovered.repair_through) <= applied) return;
    if (trimmed > applied) vote_bound_ = trimmed;
    blocks_through_ = recovered.repair_through;
    damage_ = recovered.damage;
  }

  [[nodiscard]] Height synced() const { return synced_; }
  [[nodiscard]] bool is_repairing() const { return needed() > Height(0); }
  [[nodiscard]] Height needed() const { return std::max(vote_bound_, blocks_through_); }
  [[nodiscard]] bool may_vote(Height applied) const { return applied >= vote_bound_; }
  [[nodiscard]] bool has_blocks(Height applied) const { return applied >= needed(); }
  [[nodiscard]] std::string describe(Height applied) const {
    std::string text = damage_;
    if (!text.empty()) text += "; ";
    text += may_vote(applied) ? "serves no reads" : "does not vote or serve reads";
    const bool missing = !has_blocks(applied);
    return text + " until " + (missing ? "it has " : "") + "the blocks up to height " +
           std::to_string(needed().value()) + (missing ? "" : " are on disk");
  }

  // Asks the caller to make the blocks up to `height` durable, if they are not.
  void sync_through(Height height, const AppliedState& applied, Output& out) {
    if (std::max(synced_, requested_) >= height) return;
    requested_ = applied.height();
    out.sync_blocks = true;
  }
  void on_synced(Height through, Height applied) {
    invariant(through <= applied, "only blocks that were handed out become durable");
    synced_ = std::max(synced_, through);
  }
  // Precondition: is_repairing().
  void continue_repair(const Step& step) {
    // Wait for the disk: a peer may later restore its history from a node that finished its repair.
    if (synced_ >= needed()) {
      step.notice(Notice::Level::info, "the history is complete and on disk up to height " +
                                           std::to_string(synced_.value()) +
                                           "; votes and serves reads again");
      vote_bound_ = blocks_through_ = Height(0);
      damage_.clear();
    } else if (has_blocks(step.applied.height())) {
      sync_through(needed(), step.applied, step.out);
    }
  }

  void hash_into(StateHasher& hasher) const {
    const auto& [synced, requested, vote_bound, blocks_through, damage] = *this;
    hasher.add(synced, requested, vote_bound, blocks_through, damage);
  }

 private:
  Height synced_;      // blocks up to here are on disk
  Height requested_;   // and will be up to here
  Height vote_bound_;  // in a repair: the log forgot the votes up to here, which the blocks cover
  Height blocks_through_;  // in a repair: the node had the blocks up to here
  std::string damage_;     // where, for people
};

}  // namespace paxledger::engine
