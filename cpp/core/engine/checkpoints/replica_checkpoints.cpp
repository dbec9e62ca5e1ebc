// Connects checkpoints (core/engine/checkpoints/checkpoints.hpp) and snapshots
// (core/engine/checkpoints/snapshot_transfer.hpp) with the role and the history of the replica.
#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

// --- checkpoints -----------------------------------------------------------------------------

void Replica::Impl::watch_checkpoints() {
  act_on(checkpoints_.compare(applied_, *out_));
  if (checkpoints_.wrong_at()) return checkpoints_.ask_for_rebuild(now_, *out_);
  checkpoints_.hash_next(applied_, *out_);
  checkpoints_.drop_outdated_unlogged(applied_, *out_);
  if (applied_.is_unconfirmed()) {
    // Find out if the log has no checkpoint for the snapshot. A leader has seen the whole log.
    if (leader_ && applied_slot() >= leader_->barrier()) {
      return act_on(checkpoints_.set_wrong(applied_.checkpoint_height()));
    }
    want_checkpoint(applied_.checkpoint_height().next());
  }
  if (!is_non_voting() && checkpoints_.must_announce_key(applied_, now_)) {
    want_checkpoint(applied_.height());
  }
  if (is_snapshot_due()) write_snapshot();
  if (is_snapshot_due() || answers_.expects_proofs(now_)) return;
  checkpoints_.drop_unused_tree(applied_, *out_);
}

void Replica::Impl::act_on(Checkpoints::Finding finding) {
  if (finding == Checkpoints::Finding::verified) answers_.answer_waiting_proofs(this_step());
  if (finding != Checkpoints::Finding::wrong) return;
  notice(Notice::Level::error, repair_reason());
  stop_serving("its state is not that of the majority");
}

void Replica::Impl::on(StateHashed& input) {
  act_on(checkpoints_.on_hashed(std::move(input), applied_, *out_));
  tell_leader_of_checkpoint();
}

void Replica::Impl::want_checkpoint(Height at_least) {
  if (checkpoints_.want(at_least, applied_)) tell_leader_of_checkpoint();
}

// Repeated with each heartbeat, for lost messages and new leaders.
void Replica::Impl::tell_leader_of_checkpoint() {
  const NodeId next = way_to_leader();
  if (next == kNobody) return;
  for (auto& message : checkpoints_.for_leader(applied_, is_member() && !is_disputed())) {
    send(next, std::move(message));
  }
}

void Replica::Impl::on(NodeId from, const paxos::CheckpointWanted& message) {
  checkpoints_.on_urged(now_);
  // The same message also urges all voters to hash faster. Only a peer that is cut off needs more.
  const auto& health = election_.peers().at(from).last.health;
  if (leader_ || (serves(from) && !health->reaches_leader)) {
    want_checkpoint(std::min(message.at_least, applied_.height().next()));
  }
}

void Replica::Impl::on(NodeId from, const paxos::CheckpointVote& message) {
  if (!checkpoints_.on_vote(from, message, applied_)) return;
  notice(Notice::Level::error, node_name(from) + " has another state than this node at height " +
                                   std::to_string(applied_.checkpoint_height().value()));
}

// Precondition: this node leads.
void Replica::Impl::propose_checkpoint() {
  if (applied_slot() < std::max(leader_->barrier(), leader_->checkpoint_proposed)) return;
  if (!window_has_room() || is_disputed()) return;
  if (auto command = checkpoints_.propose(applied_, membership(), election_, now_)) {
    leader_->checkpoint_proposed = leader_->next_slot();
    propose_batch({std::move(*command)});
  }
}

// --- snapshots -------------------------------------------------------------------------------

bool Replica::Impl::is_snapshot_due() const {
  return checkpoints_.verified() && snapshots_.is_due(*checkpoints_.verified(), applied_);
}

void Replica::Impl::write_snapshot() {
  if (snapshots_.is_writing() || is_disputed()) return;
  if (!checkpoints_.has_tree()) return want_checkpoint(checkpoints_.verified_height().next());
  snapshots_.write(*checkpoints_.verified(), *out_);
}

void Replica::Impl::on(SnapshotWanted& input) {
  // The place of a quiet watch must not be pruned before its client hears how far it has moved.
  const Revision newest = applied_.store().revision();
  for (ClientRead& quiet : answers_.watches().take_due(Instant::never(), newest)) {
    std::get<Poll>(quiet.what).waits_until = now_;
    route_read(std::move(quiet), true);
  }
  if (snapshots_.is_writing()) return;
  snapshots_.want_above(input.above);
  want_checkpoint(input.above.next());
}

void Replica::Impl::on(SlotWanted& input) {
  if (applied_slot() < input.slot) want_checkpoint(applied_.height().next());
}

Retention Replica::Impl::retention(Instant now) const {
  if (diverged_ || checkpoints_.wrong_at() || is_disputed()) return {};
  std::vector<Height> heights;
  if (is_member()) heights.push_back(snapshots_.newest());
  for (const NodeId voter : voters_) heights.push_back(election_.peers().at(voter).last.snapshot);
  std::sort(heights.begin(), heights.end(), std::greater<>());
  heights.resize(membership().quorum_size());

  // A peer is silent while it loads a snapshot. Afterwards it needs the blocks that follow.
  const Height sent = transfer_.in_use(now);
  const bool is_needed = std::ranges::any_of(election_.peers(), [&](const auto& each) {
    const paxos::Heartbeat& last = each.second.last;
    if (last.repairing || last.head.height <= sent) return true;
    return election_.hears(each.first, now) && last.head.height < snapshots_.newest();
  });
  return {heights.back(), is_needed ? sent : Height(0)};
}

void Replica::Impl::on(NodeId from, const paxos::FetchSnapshot& message) {
  if (checkpoints_.wrong_at()) return;
  out_->snapshot_loads.push_back({from, message.height, message.offset});
}

void Replica::Impl::on(SnapshotLoaded& input) {
  transfer_.on_sent(input.piece.height, now_);
  send_fetched(input.to, std::move(input.piece));
}

void Replica::Impl::on(NodeId from, const paxos::SnapshotPiece& piece) {
  links_.on_fetched(from);
  if (leader_ || piece.height <= applied_.height() || !catch_up_.may_begin(election_, now_)) return;
  const paxos::Heartbeat& sender = election_.peers().at(from).last;
  if (history_votes_.fits_both_versions(sender) || history_votes_.contradicts(from)) return;
  if (!gate_.may_store_snapshot(sender, piece.height)) return;
  // The sender lacks the next block, but another peer may have it. Only that block shows whether
  // this node's own blocks belong to the history of the others.
  const bool is_offer = piece.offset == 0 && !snapshot_catch_up_.awaits(from, applied_.height());
  if (is_offer && !transfer_.is_fetching()) {
    const auto other = catch_up_.pick_instead_of(from, election_, applied_.height(), now_);
    if (other) return fetch_blocks(*other);
  }
  transfer_.on_piece(from, piece, now_, *out_);
}

void Replica::Impl::on(SnapshotStored& input) {
  if (transfer_.on_stored(input, now_)) fetch_snapshot();
}

bool Replica::Impl::fetch_snapshot() {
  if (leader_) transfer_.give_up();
  if (auto request = transfer_.next_request(applied_.height(), links_, now_)) {
    send(request->to, std::move(request->message));
  }
  return transfer_.is_fetching();
}

}  // namespace paxledger::engine
