#include "core/engine/checkpoints/checkpoints.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::engine {

Checkpoints::Checkpoints(const Settings& settings, Instant now)
    : self_(settings.self),
      timing_(settings.timing),
      interval_bytes_(settings.limits.checkpoint_bytes),
      // If the blocks are wrong, rebuilding from them does not help.
      rebuild_after_(now + 3 * settings.timing.election_timeout) {}

// --- every node ------------------------------------------------------------------------------

void Checkpoints::hash_next(const AppliedState& applied, Output& out) {
  if (hashing_unlogged_) return;
  for (const auto* copy : {&applied.logged_checkpoint(), &applied.open_checkpoint()}) {
    if (!hashing_ && *copy && (*copy)->height() > hashed_height()) out.hash = hashing_ = *copy;
  }
}

Checkpoints::Finding Checkpoints::on_hashed(StateHashed hashed, const AppliedState& applied,
                                            Output& out) {
  if (hashing_unlogged_) {
    invariant(hashing_unlogged_->height() == hashed.checkpoint.height,
              "one state is hashed at a time");
    if (unlogged_) out.released.push_back(std::move(unlogged_->tree));
    unlogged_ = std::exchange(hashing_unlogged_, std::nullopt);
    unlogged_->record = {hashed.checkpoint, {std::move(hashed.signature)}};
    return Finding::nothing;
  }
  invariant(hashing_ && hashing_->height() == hashed.checkpoint.height,
            "the state that was handed out is hashed once");
  StateCopy copy = *std::exchange(hashing_, std::nullopt);
  votes_[self_] = hashed;
  hashed_ = std::move(hashed);
  const bool is_logged = copy.is_signed() && !applied.is_unconfirmed();
  const Finding finding = is_logged ? verify(copy, out) : Finding::nothing;
  out.released.push_back(std::move(copy.tree));
  return finding;
}

Checkpoints::Finding Checkpoints::compare(const AppliedState& applied, Output& out) {
  if (applied.wrong_at()) return set_wrong(*applied.wrong_at());
  const auto& logged = applied.logged_checkpoint();
  if (!logged || logged->height() <= verified_height()) return Finding::nothing;
  if (logged->height() == hashed_height()) return verify(*logged, out);
  if (hashing_ && hashing_->height() == logged->height() && !hashing_->is_signed()) {
    hashing_ = logged;
  }
  return Finding::nothing;
}

// Precondition: this is the copy that was hashed last.
Checkpoints::Finding Checkpoints::verify(const StateCopy& logged, Output& out) {
  if (hashed_->checkpoint != logged.record.checkpoint) return set_wrong(logged.height());
  if (wrong_at_) return Finding::nothing;
  if (verified_) out.released.push_back(std::move(verified_->tree));
  verified_ = logged;
  return Finding::verified;
}

Checkpoints::Finding Checkpoints::set_wrong(Height at) {
  if (wrong_at_) return Finding::nothing;
  wrong_at_ = at;
  return Finding::wrong;
}

void Checkpoints::ask_for_rebuild(Instant now, Output& out) {
  if (now < rebuild_after_) return;
  rebuild_after_ = Instant::never();
  out.wrong_state_at = wrong_at_;
}

bool Checkpoints::want(Height at_least, const AppliedState& applied) {
  const bool has_asked = wanted_ > applied.checkpoint_height();
  wanted_ = std::max(wanted_, at_least);
  return !has_asked && at_least > applied.checkpoint_height();
}

// The log learns a new key from the next checkpoint that it signs. One may be logged without this
// node's vote, so it asks again.
bool Checkpoints::must_announce_key(const AppliedState& applied, Instant now) {
  if (now < announce_key_after_ || !verified_) return false;
  const bool is_known = applied.signing_key(self_) == hashed_->signature.public_key;
  announce_key_after_ = is_known ? Instant::never() : now + 10 * timing_.election_timeout;
  return !is_known;
}

std::vector<paxos::Message> Checkpoints::for_leader(const AppliedState& applied,
                                                    bool may_vote) const {
  std::vector<paxos::Message> messages;
  if (wrong_at_) return messages;
  if (wanted_ > applied.checkpoint_height())
    messages.emplace_back(paxos::CheckpointWanted{wanted_});
  const auto& open = applied.open_checkpoint();
  if (open && open->height() == hashed_height() && may_vote) {
    const ledger::SignedCheckpoint vote{hashed_->checkpoint, {hashed_->signature}};
    messages.emplace_back(paxos::CheckpointVote{SharedBytes(ledger::encode_checkpoint(vote))});
  }
  return messages;
}

void Checkpoints::drop_unused_tree(AppliedState& applied, Output& out) {
  if (!has_tree()) return;
  if (applied.history_bytes() - verified_->history_bytes < interval_bytes_ / 16) return;
  applied.drop_logged_tree(verified_->height());
  out.released.push_back(std::exchange(verified_->tree, {}));
}

// --- the pace of hashing ---------------------------------------------------------------------

bool Checkpoints::may_hash_slowly(const AppliedState& applied, Instant now) const {
  if (!hashing_ || !is_large(applied)) return false;
  if (wanted_ > verified_height() || now < hurries_until_) return false;
  return applied.history_bytes() - hashing_->history_bytes < interval_bytes_ / 4 * 3;
}

std::optional<paxos::CheckpointWanted> Checkpoints::urge(const AppliedState& applied) const {
  if (wrong_at_ || wanted_ <= verified_height() || !is_large(applied)) return std::nullopt;
  return paxos::CheckpointWanted{wanted_};
}

// --- without the log -------------------------------------------------------------------------

void Checkpoints::hash_unlogged(const AppliedState& applied, Output& out) {
  if (hashing_ || hashing_unlogged_) return;
  hashing_unlogged_ = applied.unlogged_checkpoint();
  out.hash = hashing_unlogged_;
}

void Checkpoints::drop_outdated_unlogged(const AppliedState& applied, Output& out) {
  if (!unlogged_ || applied.changed_at() <= unlogged_->height()) return;
  out.released.push_back(std::move(unlogged_->tree));
  unlogged_.reset();
}

// --- the leader ------------------------------------------------------------------------------

bool Checkpoints::on_vote(NodeId from, const paxos::CheckpointVote& message,
                          const AppliedState& applied) {
  auto vote = ledger::decode_checkpoint(message.value.view());
  if (!vote || vote->signatures.front().node != from) return false;
  if (vote->checkpoint.height != applied.checkpoint_height()) return false;
  StateHashed& known = votes_[from];
  const bool is_new = known.checkpoint != vote->checkpoint;
  known = {vote->checkpoint, std::move(vote->signatures.front())};
  return is_new && hashed_ && hashed_height() == known.checkpoint.height &&
         hashed_->checkpoint != known.checkpoint;
}

// Waits a moment for more than a majority: a client may not know the keys of new voters.
std::optional<ledger::SignedCheckpoint> Checkpoints::count_votes(
    Height height, const paxos::Membership& membership, const paxos::Election& election,
    Instant now) const {
  std::vector<const StateHashed*> votes;
  for (const auto& [node, incarnation] : membership.voters()) {
    const auto vote = votes_.find(node);
    if (vote != votes_.end() && vote->second.checkpoint.height == height) {
      votes.push_back(&vote->second);
    } else if (now < pause_until_ && (node == self_ || election.hears(node, now))) {
      return std::nullopt;
    }
  }
  for (const StateHashed* candidate : votes) {
    ledger::SignedCheckpoint record{candidate->checkpoint, {}};
    for (const StateHashed* vote : votes) {
      if (vote->checkpoint == record.checkpoint) record.signatures.push_back(vote->signature);
    }
    if (record.signatures.size() >= membership.quorum_size()) return record;
  }
  return std::nullopt;
}

std::optional<SharedBytes> Checkpoints::propose(const AppliedState& applied,
                                                const paxos::Membership& membership,
                                                const paxos::Election& election, Instant now) {
  if (applied.open_checkpoint()) {
    const auto record = count_votes(applied.checkpoint_height(), membership, election, now);
    if (!record) return std::nullopt;
    return kv::leader_command(kv::LogCheckpoint{ledger::encode_checkpoint(*record)});
  }
  const bool is_due =
      wanted_ > applied.checkpoint_height() || applied.is_checkpoint_due(interval_bytes_);
  if (!is_due || now < pause_until_) return std::nullopt;
  pause_until_ = now + timing_.heartbeat_interval;
  return kv::leader_command(kv::BeginCheckpoint{});
}

// Nothing that an exploration does makes a state wrong, or asks for an unlogged one. The pace of
// hashing changes no step.
void Checkpoints::hash_into(StateHasher& hasher) const {
  hasher.add(hashing_, hashed_height(), verified_, has_tree(), wanted_, announce_key_after_,
             wrong_at_, pause_until_, votes_.size());
  for (const auto& [node, vote] : votes_) hasher.add(node, vote.checkpoint.height);
}

}  // namespace paxledger::engine
