#include "core/engine/checkpoints/snapshot_transfer.hpp"

#include <string>

namespace paxledger::engine {

void SnapshotTransfer::on_sent(Height height, Instant now) {
  if (now < in_use_until_ && height > in_use_) return;
  in_use_ = height;
  // Long enough for the peer to load the snapshot, and to fetch the blocks after it.
  in_use_until_ = now + 150 * timing_.election_timeout;
}

void SnapshotTransfer::on_piece(NodeId from, const paxos::SnapshotPiece& piece, Instant now,
                                Output& out) {
  if (fetch_ && (fetch_->peer != from || fetch_->resend_at == Instant::never())) return;
  const bool begins = piece.offset == 0 && (!fetch_ || piece.height > fetch_->next.height);
  if (begins) {
    out.notices.push_back({Notice::Level::info, "fetches the snapshot of height " +
                                                    std::to_string(piece.height.value()) +
                                                    " from node " + std::to_string(from.value())});
  } else if (!fetch_ || piece.height != fetch_->next.height ||
             piece.offset != fetch_->next.offset) {
    return;
  }
  was_slow_ = fetch_ && now - fetch_->progressed_at > timing_.resend_interval / 2;
  fetch_ = {from, {piece.height, piece.offset}, now, Instant::never()};
  out.snapshot_piece = piece;
}

bool SnapshotTransfer::on_stored(const SnapshotStored& stored, Instant now) {
  if (!fetch_ || fetch_->next.height != stored.height) return false;
  // Wait before asking again for a piece that could not be stored.
  const bool is_further = stored.offset > fetch_->next.offset;
  fetch_->next.offset = stored.offset;
  fetch_->progressed_at = now;
  fetch_->resend_at = is_further ? now : now + timing_.resend_interval;
  return true;
}

std::optional<paxos::Envelope> SnapshotTransfer::next_request(Height applied, const Links& links,
                                                              Instant now) {
  if (fetch_ && fetch_->next.height <= applied) fetch_.reset();
  if (!fetch_) return std::nullopt;
  const bool was_asked_for = fetch_->resend_at > fetch_->progressed_at;
  if (was_asked_for && links.may_bring_answer(fetch_->peer, fetch_->progressed_at, now)) {
    return std::nullopt;
  }
  if (now - fetch_->progressed_at > 8 * timing_.resend_interval) fetch_.reset();
  if (!fetch_ || now < fetch_->resend_at) return std::nullopt;
  fetch_->resend_at = now + (was_slow_ || was_asked_for ? 2 : 1) * timing_.resend_interval;
  return paxos::Envelope{fetch_->peer, fetch_->next};
}

void SnapshotTransfer::hash_into(StateHasher& hasher) const {
  hasher.add(in_use_, in_use_until_, fetch_.has_value());
  if (!fetch_) return;
  const auto& [peer, next, progressed_at, resend_at] = *fetch_;
  hasher.add(peer, next.height, next.offset, progressed_at, resend_at);
}

}  // namespace paxledger::engine
