#include "core/engine/catch_up/snapshot_catch_up.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace paxledger::engine {
namespace {

// A snapshot makes the node read its directory again, so it must save clearly more than it costs.
// The blocks up to it are taken to be as large as those of `run`.
bool saves_time(Height snapshot, const std::vector<ledger::Block>& run, const Step& step) {
  invariant(!run.empty(), "the size of the missed blocks is estimated from some of them");
  const Height own = step.applied.height();
  if (snapshot <= own) return false;
  if (own == Height(0)) return true;
  std::uint64_t run_bytes = 0;
  for (const ledger::Block& block : run) run_bytes += ledger::kHeaderBytes + block.ops.size();
  const std::uint64_t data_bytes = step.applied.store().tree().encoded_bytes();
  const std::uint64_t worthwhile = 2 * (data_bytes + step.settings.limits.checkpoint_bytes);
  return snapshot.value() - own.value() > worthwhile / (run_bytes / run.size());
}

}  // namespace

bool SnapshotCatchUp::is_due(NodeId peer, const std::vector<ledger::Block>& run,
                             const HistoryVotes& votes, const Step& step) const {
  const paxos::Heartbeat& sender = step.election.peers().at(peer).last;
  return step.now >= not_before_ && saves_time(sender.snapshot, run, step) &&
         is_safe(sender.snapshot, votes, step);
}

// S3 and S4.
bool SnapshotCatchUp::is_safe(Height snapshot, const HistoryVotes& votes, const Step& step) const {
  if (votes.first_conflict()) return false;
  std::size_t confirming = 0;
  bool skips_a_head = false;
  for (const auto& [node, peer] : step.election.peers()) {
    if (!step.election.hears(node, step.now)) continue;
    if (peer.last.disputed) return false;
    if (peer.last.confirmed >= snapshot) ++confirming;
    const Height head = peer.last.head.height;
    if (step.applied.height() < head && head < snapshot) skips_a_head = true;
  }
  return confirming >= votes.quorum() || (has_first_block_ && !skips_a_head);
}

bool SnapshotCatchUp::is_under_way(const Links& links, const Step& step) const {
  if (step.now < answer_due_at_) return true;
  return step.applied.height() == asked_at_ &&
         links.may_bring_answer(asked_, answer_due_at_, step.now);
}

void SnapshotCatchUp::on_asked(NodeId peer, const Step& step) {
  constexpr int kDoublingsMax = 6;
  answer_due_at_ = step.now + answer_wait_;
  not_before_ = answer_due_at_ + (1 << attempts_) * answer_wait_;
  attempts_ = std::min(attempts_ + 1, kDoublingsMax);
  asked_ = peer;
  asked_at_ = step.applied.height();
}

}  // namespace paxledger::engine
