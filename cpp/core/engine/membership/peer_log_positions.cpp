#include "core/engine/membership/peer_log_positions.hpp"

#include <algorithm>
#include <utility>

namespace paxledger::engine {

PeerLogPositions::PeerLogPositions(const Settings& settings, std::uint64_t log_position,
                                   std::map<NodeId, paxos::PeerLogPosition> stored)
    : self_{settings.self, settings.incarnation},
      log_position_(log_position),
      max_wait_(settings.peers_max_wait()),
      state_(log_position > 0 ? State::waits : State::has_voted),
      reported_{settings.self},
      seen_(std::move(stored)) {}

paxos::PeerLogPosition PeerLogPositions::of(NodeId peer) const {
  const auto found = seen_.find(peer);
  return found == seen_.end() ? paxos::PeerLogPosition() : found->second;
}

bool PeerLogPositions::hear(NodeId from, const paxos::PeerLogPosition& seen,
                            const paxos::Membership& membership) {
  // After a vote the log has moved on, so that positions say nothing about its start.
  if (state_ == State::has_voted || state_ == State::outdated) return false;
  reported_.insert(from);
  const bool is_outdated = seen.incarnation == self_.incarnation
                               ? seen.log_position > log_position_
                               : membership.contains(self_) && seen.epoch > membership.epoch();
  if (is_outdated) state_ = State::outdated;
  return is_outdated;
}

void PeerLogPositions::end_wait_if_due(const paxos::Membership& membership,
                                       const paxos::Election& election, Instant now) {
  if (state_ != State::waits) return;
  if (membership.is_quorum(reported_)) waits_until_ = std::min(waits_until_, now + max_wait_);
  const bool has_all = std::ranges::all_of(
      election.peers(), [this](const auto& peer) { return reported_.contains(peer.first); });
  if (has_all || now >= waits_until_) state_ = State::may_vote;
}

void PeerLogPositions::hash_into(StateHasher& hasher) const {
  hasher.add(state_, reported_, waits_until_, seen_.size());
  for (const auto& [node, seen] : seen_) {
    hasher.add(node, seen.incarnation, seen.epoch, seen.log_position);
  }
}

}  // namespace paxledger::engine
