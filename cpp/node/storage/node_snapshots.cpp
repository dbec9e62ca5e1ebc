// Snapshots and pruning: passes the replica's wishes to the disk, and the results back.
#include <spdlog/spdlog.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "engine/checkpoints/snapshot.hpp"
#include "node/clock.hpp"
#include "node/node.hpp"

namespace paxledger::node {
namespace {

constexpr Duration kPruningInterval = std::chrono::seconds(1);

}  // namespace

void Node::ask_for_snapshot(engine::Output& out) {
  if (now_ < std::max(prune_at_, snapshot_after_)) return;
  const auto mark = kv::PruneMark::of(replica_->applied().store().tree());
  if (const auto above = storage_->snapshots().snapshot_wanted(mark)) {
    replica_->step(engine::SnapshotWanted{*above}, now_, out);
  }
}

void Node::tend_old_files() {
  SnapshotTasks& tasks = storage_->snapshots();
  const kv::StateMachine& state = replica_->applied().store();
  const auto mark = kv::PruneMark::of(state.tree());
  if (!disk_state_.full) urgent_first_ = Height(0);
  tasks.prune({replica_->retention(now_), wall_now(), mark, urgent_first_});
  // Programs of earlier versions cannot read compressed files, and refuse the directory by now.
  // During a restore, its user would wait for that work.
  if (state.version() >= Version(3) && !disk_state_.full && !configuration_.is_incomplete())
    storage_->compress_blocks();
  if (mark.asked_at > tasks.pruned()) growth_.restart();
  constexpr std::uint64_t kUsualLagMax = 64;
  const auto is_ahead = [this](const engine::PeerStatus& peer) {
    return peer.head.height > height().plus(kUsualLagMax);
  };
  growth_.add(now_, tasks.disk_use(), std::ranges::any_of(replica_->status(now_).peers, is_ahead));
}

// Only on a full disk, so that the ledger has every other pruning before it happens.
void Node::prune_urgently(net::ConnectionId connection, const wire::AdminRequest& request) {
  const std::string_view text = request.argument;
  std::uint64_t first = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), first);
  if (error != std::errc{} || end != text.data() + text.size()) {
    return service_->refuse(connection, request.id,
                            {ErrorCode::bad_request, "the argument of prune is a height"});
  }
  // The command must be able to follow, or the ledger would never show this.
  if (replica_->applied().store().version() < kv::Prune::need().version) {
    return service_->refuse(
        connection, request.id,
        {ErrorCode::bad_request, "pruning by a command needs cluster version 3"});
  }
  if (!disk_state_.full) {
    return service_->refuse(
        connection, request.id,
        {ErrorCode::compare_failed, "the disk has room: log the command prune"});
  }
  if (std::exchange(urgent_first_, Height(first)) != Height(first)) {
    spdlog::warn("was told to free its full disk by pruning the blocks below {}", first);
  }
  answer_json(connection, request.id, "{}");
}

// Precondition: the new blocks of `out` were handed to storage.
void Node::carry_out_snapshots(engine::Output& out) {
  SnapshotTasks& tasks = storage_->snapshots();
  tasks.set_signer_busy(signer_->is_busy());
  if (out.snapshot) tasks.write(std::move(*out.snapshot), replica_->status(now_).repairing);
  for (const engine::LoadSnapshot& wanted : out.snapshot_loads) {
    if (block_reads_.begin_for_peer()) tasks.read(wanted);  // otherwise the peer asks again
  }
  if (out.snapshot_piece) tasks.receive(*out.snapshot_piece);
  storage_->offer_state(replica_->applied().store());
  if (now_ >= prune_at_) {
    prune_at_ = now_ + kPruningInterval;
    tend_old_files();
  }
  if (out.wrong_state_at) {
    repair_wanted_ = {.first = out.wrong_state_at,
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
  if (peer_errors_.allow(now_)) {
    spdlog::error(
        "refused the snapshot of node {}: no other node signed it with a known key. If the keys "
        "were changed and the cluster serves without this node, stop it, move its data directory "
        "away and start it again",
        from.value());
  }
  return false;
}

void Node::take(SnapshotsUpdated& event, engine::Output& out) {
  using Cause = SnapshotsUpdated::Cause;
  if (event.cause == Cause::corrupt_memory) {
    repair_wanted_ = {.reason = "its memory is corrupt: the state no longer matches its hashes",
                      .kind = RepairRequest::Kind::state};
  }
  ++(event.cause == Cause::written ? counters_.snapshots_written : counters_.snapshot_failures);
  replica_->step(engine::SnapshotsChanged{storage_->snapshots().newest()}, now_, out);
  prune_at_ = now_;
  if (event.cause == Cause::failed) snapshot_after_ = now_ + 10 * kPruningInterval;
}

void Node::take(SnapshotRead& event, engine::Output& out) {
  block_reads_.end_for_peer();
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
    return log_disk_error("cannot store a peer's snapshot", event.state.error());
  }
  if (!event.state->complete) {
    return replica_->step(engine::SnapshotStored{event.height, event.state->next}, now_, out);
  }
  ++counters_.snapshots_received;
  repair_wanted_ = {
      .reason = "received the snapshot of height " + std::to_string(event.height.value()),
      .kind = RepairRequest::Kind::install};
}

void Node::take(PruningFailed& event, engine::Output& /*out*/) {
  ++counters_.pruning_failures;
  log_disk_error("cannot remove or archive old files", event.error);
  prune_at_ = now_ + 10 * kPruningInterval;
}

}  // namespace paxledger::node
