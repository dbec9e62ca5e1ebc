// Checkpoints: hashing, voting, logging and comparing. engine/checkpoints.hpp lists the steps.
#include <algorithm>

#include "engine/replica_impl.hpp"

namespace paxledger::engine {

// --- every node ------------------------------------------------------------------------------

void Replica::Impl::watch_checkpoints() {
  compare_checkpoint();
  if (checkpoints_.wrong_at) {
    if (now_ < checkpoints_.rebuild_after) return;
    checkpoints_.rebuild_after = Instant::never();
    out_->wrong_state_at = checkpoints_.wrong_at;
    return;
  }
  // A node that is behind skips checkpoints.
  for (const auto* copy : {&applied_.logged_checkpoint(), &applied_.open_checkpoint()}) {
    if (!checkpoints_.hashing && *copy && (*copy)->height() > checkpoints_.hashed_height()) {
      out_->hash = checkpoints_.hashing = *copy;
    }
  }
  if (applied_.is_unconfirmed()) {
    // Find out if the log has no checkpoint for the snapshot. A leader has seen the whole log.
    if (leader_ && applied_slot() >= leader_->barrier()) {
      return on_wrong_state(applied_.checkpoint_height());
    }
    want_checkpoint(applied_.checkpoint_height().next());
  }
  announce_signing_key();
  write_snapshot_if_due();
  drop_unused_tree();
}

void Replica::Impl::drop_unused_tree() {
  if (!checkpoints_.has_tree() || now_ < checkpoints_.keep_tree_until || is_snapshot_due()) return;
  StateCopy& verified = *checkpoints_.verified;
  const std::uint64_t later_bytes = applied_.history_bytes() - verified.history_bytes;
  if (later_bytes < settings_.limits.checkpoint_bytes / 16) return;
  applied_.drop_logged_tree(verified.height());
  out_->released.push_back(std::exchange(verified.tree, {}));
}

// The log learns a new key from the next checkpoint that it signs. One may be logged without this
// node's vote, so it asks again.
void Replica::Impl::announce_signing_key() {
  if (now_ < checkpoints_.announce_key_after || !checkpoints_.verified || is_non_voting()) return;
  checkpoints_.announce_key_after = Instant::never();
  if (applied_.signing_key(settings_.self) == checkpoints_.hashed->signature.public_key) return;
  checkpoints_.announce_key_after = now_ + 10 * settings_.timing.election_timeout;
  want_checkpoint(applied_.height());
}

void Replica::Impl::on(StateHashed& input) {
  invariant(checkpoints_.hashing && checkpoints_.hashing->height() == input.checkpoint.height,
            "the state that was handed out is hashed once");
  StateCopy copy = *std::exchange(checkpoints_.hashing, std::nullopt);
  checkpoints_.votes[settings_.self] = input;
  checkpoints_.hashed = std::move(input);
  if (copy.is_signed() && !applied_.is_unconfirmed()) verify_checkpoint(copy);
  out_->released.push_back(std::move(copy.tree));
  tell_leader_of_checkpoint();
}

void Replica::Impl::compare_checkpoint() {
  if (applied_.wrong_at()) return on_wrong_state(*applied_.wrong_at());
  const auto& logged = applied_.logged_checkpoint();
  if (!logged || logged->height() <= checkpoints_.verified_height()) return;
  if (logged->height() == checkpoints_.hashed_height()) return verify_checkpoint(*logged);
  auto& hashing = checkpoints_.hashing;
  if (hashing && hashing->height() == logged->height() && !hashing->is_signed()) hashing = logged;
}

// Precondition: this is the copy that was hashed last.
void Replica::Impl::verify_checkpoint(const StateCopy& logged) {
  if (checkpoints_.hashed->checkpoint != logged.record.checkpoint) on_wrong_state(logged.height());
  if (checkpoints_.wrong_at) return;
  if (checkpoints_.verified) out_->released.push_back(std::move(checkpoints_.verified->tree));
  checkpoints_.verified = logged;
  answer_waiting_proofs();
}

void Replica::Impl::on_wrong_state(Height at) {
  if (checkpoints_.wrong_at) return;
  checkpoints_.wrong_at = at;
  notice(Notice::Level::error, repair_reason());
  stop_serving("its state is not that of the majority");
}

void Replica::Impl::want_checkpoint(Height at_least) {
  const bool has_asked = checkpoints_.wanted > applied_.checkpoint_height();
  checkpoints_.wanted = std::max(checkpoints_.wanted, at_least);
  if (!has_asked && at_least > applied_.checkpoint_height()) tell_leader_of_checkpoint();
}

// Repeated with each heartbeat, for lost messages and new leaders.
void Replica::Impl::tell_leader_of_checkpoint() {
  if (leader_ || !election_.hears_healthy_leader(now_) || checkpoints_.wrong_at) return;
  if (checkpoints_.wanted > applied_.checkpoint_height()) {
    send(election_.leader(), paxos::CheckpointWanted{checkpoints_.wanted});
  }
  const auto& open = applied_.open_checkpoint();
  if (open && open->height() == checkpoints_.hashed_height() && is_member() && !is_disputed()) {
    const auto& [checkpoint, signature] = *checkpoints_.hashed;
    send(election_.leader(),
         paxos::CheckpointVote{SharedBytes(ledger::encode_checkpoint({checkpoint, {signature}}))});
  }
}

// --- the leader ------------------------------------------------------------------------------

void Replica::Impl::on(NodeId /*from*/, const paxos::CheckpointWanted& message) {
  if (leader_) want_checkpoint(std::min(message.at_least, applied_.height().next()));
}

void Replica::Impl::on(NodeId from, const paxos::CheckpointVote& message) {
  auto vote = ledger::decode_checkpoint(message.value.view());
  if (!vote || vote->signatures.front().node != from) return;
  if (vote->checkpoint.height != applied_.checkpoint_height()) return;
  StateHashed& known = checkpoints_.votes[from];
  const bool differs = checkpoints_.hashed_height() == vote->checkpoint.height &&
                       checkpoints_.hashed && checkpoints_.hashed->checkpoint != vote->checkpoint;
  if (differs && known.checkpoint != vote->checkpoint) {
    notice(Notice::Level::error, "node " + std::to_string(from.value()) +
                                     " has another state than this node at height " +
                                     std::to_string(vote->checkpoint.height.value()));
  }
  known = {vote->checkpoint, std::move(vote->signatures.front())};
}

// Waits a moment for more than a majority: a client may not know the keys of new voters.
std::optional<ledger::SignedCheckpoint> Replica::Impl::count_checkpoint_votes() const {
  std::vector<const StateHashed*> votes;
  for (const auto& [node, incarnation] : membership().voters()) {
    const auto vote = checkpoints_.votes.find(node);
    if (vote != checkpoints_.votes.end() &&
        vote->second.checkpoint.height == applied_.checkpoint_height()) {
      votes.push_back(&vote->second);
    } else if (now_ < checkpoints_.pause_until &&
               (node == settings_.self || election_.hears(node, now_))) {
      return std::nullopt;
    }
  }
  for (const StateHashed* candidate : votes) {
    ledger::SignedCheckpoint record{candidate->checkpoint, {}};
    for (const StateHashed* vote : votes) {
      if (vote->checkpoint == record.checkpoint) record.signatures.push_back(vote->signature);
    }
    if (record.signatures.size() >= membership().quorum_size()) return record;
  }
  return std::nullopt;
}

// Precondition: this node leads.
void Replica::Impl::propose_checkpoint() {
  if (applied_slot() < std::max(leader_->barrier(), checkpoints_.proposed)) return;
  if (!window_has_room() || is_disputed()) return;
  SharedBytes command;
  if (applied_.open_checkpoint()) {
    const auto record = count_checkpoint_votes();
    if (!record) return;
    command = kv::leader_command(kv::CommandKind::checkpoint, ledger::encode_checkpoint(*record));
  } else {
    const bool is_due = checkpoints_.wanted > applied_.checkpoint_height() ||
                        applied_.is_checkpoint_due(settings_.limits.checkpoint_bytes);
    if (!is_due || now_ < checkpoints_.pause_until) return;
    checkpoints_.pause_until = now_ + settings_.timing.heartbeat_interval;
    command = kv::leader_command(kv::CommandKind::begin_checkpoint);
  }
  checkpoints_.proposed = leader_->next_slot();
  propose_batch({command});
}

}  // namespace paxledger::engine
