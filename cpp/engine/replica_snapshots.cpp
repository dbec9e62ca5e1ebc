// Snapshots: when to write one, what may be pruned, and the transfer to a node whose next block was
// pruned. The caller installs a fetched snapshot by starting a new replica from it, which is as
// safe as any restart.
#include <algorithm>
#include <functional>

#include "engine/replica_impl.hpp"

namespace paxledger::engine {

// A shorter interval would shorten a start. With this one, snapshots write at most three times as
// many bytes as blocks do.
bool Replica::Impl::is_snapshot_due() const {
  if (checkpoints_.verified_height() <= snapshots_.newest) return false;
  const std::uint64_t interval = std::max<std::uint64_t>(
      settings_.limits.checkpoint_bytes, applied_.store().tree().encoded_bytes() / 3);
  return checkpoints_.verified->history_bytes >= snapshots_.history_bytes + interval;
}

void Replica::Impl::write_snapshot_if_due() {
  if (snapshots_.is_writing || !is_snapshot_due() || is_disputed()) return;
  const auto& verified = checkpoints_.verified;
  if (!checkpoints_.has_tree()) return want_checkpoint(verified->height().next());
  snapshots_.is_writing = true;
  snapshots_.history_bytes = verified->history_bytes;
  out_->snapshot = verified;
}

void Replica::Impl::on(SnapshotsChanged& input) {
  if (input.newest < snapshots_.newest) snapshots_.history_bytes = 0;  // replace it at once
  snapshots_.newest = input.newest;
  snapshots_.is_writing = false;
}

Retention Replica::Impl::retention(Instant now) const {
  if (diverged_ || checkpoints_.wrong_at || is_disputed()) return {};
  std::vector<Height> heights;
  if (is_member()) heights.push_back(snapshots_.newest);
  for (const NodeId voter : voters_) heights.push_back(election_.peers().at(voter).last.snapshot);
  std::sort(heights.begin(), heights.end(), std::greater<>());
  heights.resize(membership().quorum_size());
  return {heights.back(), now < snapshots_.in_use_until ? snapshots_.in_use : Height(0)};
}

// --- sending ---------------------------------------------------------------------------------

void Replica::Impl::on(NodeId from, const paxos::FetchSnapshot& message) {
  if (checkpoints_.wrong_at) return;
  out_->snapshot_loads.push_back({from, message.height, message.offset});
}

void Replica::Impl::on(SnapshotLoaded& input) {
  // Long enough for the peer to load the snapshot, and to fetch the blocks after it.
  const Duration keep_for = 150 * settings_.timing.election_timeout;
  if (now_ >= snapshots_.in_use_until || input.piece.height <= snapshots_.in_use) {
    snapshots_.in_use = input.piece.height;
    snapshots_.in_use_until = now_ + keep_for;
  }
  send(input.to, std::move(input.piece));
}

// --- fetching --------------------------------------------------------------------------------

// One piece is under way at a time, which bounds the load on the peer.
void Replica::Impl::on(NodeId from, const paxos::SnapshotPiece& piece) {
  if (leader_ || piece.height <= applied_.height() || !catch_up_.may_begin(election_, now_)) return;
  if (fits_both_versions(from) || history_votes_.contradicts(from)) return;
  auto& fetch = snapshots_.fetch;
  if (fetch && (fetch->peer != from || fetch->resend_at == Instant::never())) return;
  const bool begins = piece.offset == 0 && (!fetch || piece.height > fetch->next.height);
  if (begins) {
    notice(Notice::Level::info, "fetches the snapshot of height " +
                                    std::to_string(piece.height.value()) + " from node " +
                                    std::to_string(from.value()));
  } else if (!fetch || piece.height != fetch->next.height || piece.offset != fetch->next.offset) {
    return;
  }
  fetch = {from, {piece.height, piece.offset}, now_, Instant::never()};
  out_->snapshot_piece = piece;
}

void Replica::Impl::on(SnapshotStored& input) {
  auto& fetch = snapshots_.fetch;
  if (!fetch || fetch->next.height != input.height) return;
  // Wait before asking again for a piece that could not be stored.
  const bool is_further = input.offset > fetch->next.offset;
  fetch->next.offset = input.offset;
  fetch->progressed_at = now_;
  fetch->resend_at = is_further ? now_ : now_ + settings_.timing.resend_interval;
  fetch_snapshot();
}

bool Replica::Impl::fetch_snapshot() {
  auto& fetch = snapshots_.fetch;
  if (fetch && (leader_ || fetch->next.height <= applied_.height())) fetch.reset();
  if (!fetch) return false;
  const bool was_asked_for = fetch->resend_at > fetch->progressed_at;
  if (was_asked_for && links_.may_bring_answer(fetch->peer, fetch->progressed_at, now_))
    return true;
  if (now_ - fetch->progressed_at > 8 * settings_.timing.resend_interval) fetch.reset();
  if (fetch && now_ >= fetch->resend_at) {
    fetch->resend_at = now_ + 2 * settings_.timing.resend_interval;
    send(fetch->peer, fetch->next);
  }
  return fetch.has_value();
}

}  // namespace paxledger::engine
