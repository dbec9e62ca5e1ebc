// Passes the replica's requests about snapshots to the disk, and the results back.

#include <algorithm>
#include <utility>

#include "base/logging/log.hpp"
#include "core/engine/checkpoints/snapshot.hpp"
#include "servers/node/node.hpp"

namespace paxledger::node {

// Precondition: the new blocks of `out` were handed to storage.
void Node::carry_out_snapshots(engine::Output& out) {
  UpkeepHost& upkeep = storage_->upkeep();
  upkeep.set_signer_busy(signer_->is_busy());
  if (out.snapshot) upkeep.write_snapshot(std::move(*out.snapshot));
  for (const engine::LoadSnapshot& wanted : out.snapshot_loads) {
    if (block_reads_.begin_for_peer()) storage_->read_snapshot(wanted);  // else the peer asks again
  }
  if (out.snapshot_piece) storage_->store_snapshot_piece(*out.snapshot_piece);
  if (std::exchange(upkeep_link_.wants_state, false))
    upkeep.offer_state(replica_->applied().store());
  tick_upkeep();
  if (out.wrong_state_at) {
    repairs_.wanted = {.first = out.wrong_state_at,
                       .reason = "its state differs from the majority's at height " +
                                 std::to_string(out.wrong_state_at->value()),
                       .kind = RepairRequest::Kind::state};
  }
}

// The first piece has the signed checkpoint, which the others must match.
bool Node::may_install(NodeId from, const paxos::SnapshotPiece& piece) {
  if (piece.offset != 0) return true;
  const storage::SnapshotFrame frame{piece.height, piece.offset, piece.bytes};
  if (!frame.is_intact()) return false;
  if (engine::is_vouched_for(frame.piece().view(), replica_->applied(), self_, from)) return true;
  // If no other node could send one, the cluster may need this node for a majority.
  const auto is_other = [from](const auto& peer) { return peer.heard && peer.node != from; };
  const auto peers = replica_->status(now_).peers;
  const bool had_time = now_ - started_ > 10 * configuration_.timing.election_timeout;
  if (had_time && std::none_of(peers.begin(), peers.end(), is_other)) return true;
  // A node that gets the blocks instead learns the new keys from them.
  const bool is_stuck = now_ - applied_at_ > 10 * configuration_.timing.election_timeout;
  if (is_stuck && pacers_.peer_errors.allow(now_)) {
    logging::error(
        "refused the snapshot of node {}: no other node signed it with a known key. If the keys "
        "were changed and the cluster serves without this node, stop it, move its data directory "
        "away and start it again",
        from.value());
  }
  return false;
}

void Node::take(SnapshotRead& event, engine::Output& out) {
  block_reads_.end_for_peer();
  if (event.changed) {
    ++counters_.snapshot_failures;
    replica_->step(*event.changed, now_, out);
  }
  if (!event.frame) return log_disk_error("cannot send a snapshot", event.frame.error());
  const storage::SnapshotFrame& frame = *event.frame;
  counters_.snapshot_bytes_sent += frame.bytes.size();
  replica_->step(
      engine::SnapshotLoaded{event.to, {frame.height, frame.offset, frame.bytes, frame.is_last()}},
      now_, out);
}

void Node::take(SnapshotReceived& event, engine::Output& out) {
  if (!event.state) {
    // Without an answer the replica starts again after a timeout.
    ++counters_.snapshot_failures;
    upkeep_link_.receive_error = "cannot store a peer's snapshot: " + event.state.error().message;
    return log_disk_error("cannot store a peer's snapshot", event.state.error());
  }
  if (!event.state->complete) {
    return replica_->step(engine::SnapshotStored{event.height, event.state->next}, now_, out);
  }
  ++counters_.snapshots_received;
  repairs_.wanted = {
      .reason = "received the snapshot of height " + std::to_string(event.height.value()),
      .kind = RepairRequest::Kind::install};
}

}  // namespace paxledger::node
