// When a node that is far behind takes a snapshot, although a peer has the blocks that it lacks.
#pragma once

#include <vector>

#include "core/engine/catch_up/history_votes.hpp"
#include "core/engine/consensus/links.hpp"
#include "core/engine/step.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::engine {

// Applying all missed blocks takes as long as the ledger is old. A snapshot takes as long as the
// data is large, and the upkeep copies the skipped blocks once the node votes. But a node compares
// only the blocks that it applies, so it skips none that could show another history
// (docs/decisions/0090).
//
// Rules:
//  S1. The next block of the peer links to this node's head. So the node has no block that the peer
//      lacks.
//  S2. The node has all blocks that it ever had, and its log has no value for the next slot. Those
//      may be acknowledged writes that the others have lost.
//  S3. No history is in doubt. The node skips the head of no peer, unless a majority confirms the
//      history up to the snapshot.
//  S4. The node can get a confirmed index of the skipped blocks: from that majority, or by deriving
//      it from the first block on.
//
// The replica checks S1 and S2. If the snapshot does not arrive, it continues with the blocks.
class SnapshotCatchUp {
 public:
  SnapshotCatchUp(const Timing& timing, bool has_first_block)
      : answer_wait_(2 * timing.election_timeout), has_first_block_(has_first_block) {}

  // Tells whether to ask `peer` for its snapshot instead of applying `run`, its next blocks.
  [[nodiscard]] bool is_due(NodeId peer, const std::vector<ledger::Block>& run,
                            const HistoryVotes& votes, const Step& step) const;
  // Each attempt doubles the pause before the next one. A success starts a new replica.
  void on_asked(NodeId peer, const Step& step);
  // Tells whether the node has asked this peer, and has applied nothing since.
  [[nodiscard]] bool awaits(NodeId peer, Height own) const {
    return peer == asked_ && own == asked_at_;
  }
  // Tells whether the first piece of the snapshot may be on its way. Meanwhile the node neither
  // asks for blocks, nor applies those of a repeated answer.
  [[nodiscard]] bool is_under_way(const Links& links, const Step& step) const;

 private:
  [[nodiscard]] bool is_safe(Height snapshot, const HistoryVotes& votes, const Step& step) const;

  Duration answer_wait_;
  bool has_first_block_;
  int attempts_ = 0;
  Instant answer_due_at_;
  Instant not_before_;
  NodeId asked_;
  Height asked_at_;
};

}  // namespace paxledger::engine
