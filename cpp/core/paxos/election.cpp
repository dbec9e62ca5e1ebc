#include "core/paxos/election.hpp"

#include <algorithm>

#include "core/paxos/hash_messages.hpp"

namespace paxledger::paxos {

Election::Election(NodeId self, const Membership& membership, ElectionTiming timing, Seed seed,
                   Instant now)
    : self_(self), membership_(membership), timing_(timing), prng_(seed), vacant_since_(now) {
  for (const Member& voter : membership_.voters()) {
    if (voter.node != self_) peers_.try_emplace(voter.node);
  }
  // After a start a leader would be heard within an interval, so do not wait for a full timeout.
  rearm_within(now, 2 * timing_.heartbeat_interval,
               2 * timing_.heartbeat_interval + timing_.election_timeout / 2);
}

void Election::set_peers(const std::vector<NodeId>& nodes) {
  std::erase_if(peers_, [&](const auto& peer) {
    return !membership_.contains(peer.first) &&
           std::find(nodes.begin(), nodes.end(), peer.first) == nodes.end();
  });
  for (const NodeId node : nodes) {
    if (node != self_) peers_.try_emplace(node);
  }
}

void Election::begin_epoch(const Membership& membership, Instant now) {
  membership_ = membership;
  for (const Member& voter : membership_.voters()) {
    if (voter.node != self_) peers_.try_emplace(voter.node);
  }
  grants_.clear();
  failed_candidacies_ = 0;
  // A node that was behind may know the leader of this epoch already.
  if (leader_ != kNobody && leader_ballot_.epoch < membership.epoch()) on_leader_gone(now);
}

void Election::rearm(Instant now) {
  rearm_within(now, timing_.election_timeout, 2 * timing_.election_timeout);
}

void Election::rearm_within(Instant now, Duration low, Duration high) {
  const auto spread = static_cast<std::uint64_t>((high - low).count()) + 1;
  deadline_ = now + low + Duration(static_cast<std::int64_t>(prng_.below(spread)));
}

void Election::on_heard(Member from, Instant now) {
  const auto found = peers_.find(from.node);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  if (!peer.ever_heard || peer.incarnation != from.incarnation) peer.incarnation_since = now;
  if (!hears(from.node, now)) peer.heartbeat_at = now;
  peer.incarnation = from.incarnation;
  peer.ever_heard = true;
  peer.heard_at = now;
  // What a process sent before its end may arrive after the news of it.
  if (peer.closed_at && now - *peer.closed_at >= timing_.heartbeat_interval) peer.closed_at.reset();
}

std::optional<PreVote> Election::on_closed(NodeId node, bool lags, Instant now) {
  const auto peer = peers_.find(node);
  if (peer == peers_.end() || peer->second.closed_at) return std::nullopt;
  peer->second.closed_at = now;
  if (node != leader_) return std::nullopt;
  deadline_ = std::min(deadline_, now + turn(lags, now) * timing_.heartbeat_interval / 2);
  const bool is_recent = now - refused_at_ < timing_.heartbeat_interval;
  if (!is_recent || !peers_.contains(refused_.node)) return std::nullopt;
  return PreVote{refused_};
}

bool Election::is_closed(NodeId node) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.closed_at;
}

std::int64_t Election::turn(bool lags, Instant now) const {
  const auto earlier = std::count_if(peers_.begin(), peers_.end(), [&](const auto& entry) {
    const auto& [node, peer] = entry;
    return (lags || node < self_) && membership_.contains(node) && hears(node, now) &&
           !peer.closed_at && !peer.last.non_voting && !peer.last.disk_full;
  });
  return lags ? earlier + 1 : earlier;
}

void Election::on_heartbeat(NodeId from, const Heartbeat& heartbeat, Instant now) {
  const auto peer = peers_.find(from);
  if (peer == peers_.end()) return;
  peer->second.last = heartbeat;
  peer->second.heartbeat_at = now;
  on_round(heartbeat.promised.round);
  if (leader_ == from && !heartbeat.leading) on_leader_gone(now);
}

bool Election::on_leader(Ballot ballot, Instant now) {
  vacant_since_ = now;
  if (ballot == leader_ballot_ && leader_ == ballot.node &&
      (standing_.challenges || is_closed(leader_))) {
    leader_heard_at_ = now;
    return false;  // E5, E6: the timer and the pre-vote stay as they are
  }
  leader_ = ballot.node;
  leader_heard_at_ = now;
  failed_candidacies_ = 0;
  grants_.clear();
  rearm(now);
  if (leader_ballot_ == ballot) return false;
  leader_ballot_ = ballot;
  ++leader_changes_;
  standing_.leader_fails = standing_.challenges = false;
  return true;
}

void Election::on_leader_gone(Instant now) {
  if (leader_ == self_) vacant_since_ = now;
  leader_ = kNobody;
  // All nodes notice at about the same time, so the random part matters most here.
  rearm_within(now, timing_.heartbeat_interval,
               timing_.heartbeat_interval + timing_.election_timeout / 2);
}

void Election::on_round(Round round) {
  highest_round_ = std::max(highest_round_, round);
}

bool Election::hears(NodeId node, Instant now) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.ever_heard &&
         now - peer->second.heard_at < timing_.election_timeout;
}

bool Election::hears_only_data(NodeId node, Instant now) const {
  return hears(node, now) && now - peers_.at(node).heartbeat_at >= 3 * timing_.election_timeout;
}

std::optional<Incarnation> Election::incarnation_of(NodeId node, Instant now) const {
  if (!hears(node, now)) return std::nullopt;
  const Peer& peer = peers_.at(node);
  if (now - peer.incarnation_since < timing_.election_timeout) return std::nullopt;
  return peer.incarnation;
}

bool Election::hears_quorum(Instant now, bool self_votes) const {
  std::size_t heard = self_votes ? 1 : 0;
  for (const auto& [node, peer] : peers_) {
    if (hears(node, now) && !peer.last.non_voting && membership_.contains(node)) ++heard;
  }
  return heard >= membership_.quorum_size();
}

bool Election::is_followed_by_quorum(Instant now, bool self_votes) const {
  if (now - leader_heard_at_ < 2 * timing_.election_timeout) return true;
  std::size_t following = self_votes ? 1 : 0;
  for (const auto& [node, peer] : peers_) {
    const bool follows = peer.last.hears_leader && peer.last.leader == self_;
    if (!follows || !hears(node, now) || peer.last.non_voting) continue;
    if (membership_.contains(node)) ++following;
  }
  return following >= membership_.quorum_size();
}

bool Election::hears_healthy_leader(Instant now) const {
  if (leader_ == self_) return true;
  return leader_ != kNobody && now - leader_heard_at_ < timing_.election_timeout;
}

void Election::set_standing(Standing standing, Instant now) {
  if (standing.challenges && !standing_.challenges) {
    // E6. The others hear the next heartbeat first, which says that this node is tested.
    deadline_ = std::min(deadline_, now + (turn(false, now) + 1) * timing_.heartbeat_interval);
  }
  standing_ = standing;
}

std::optional<PreVote> Election::on_timer(Instant now, Ballot promised, bool self_votes) {
  if (now < deadline_) return std::nullopt;
  if (leader_ != kNobody && leader_ != self_ && !hears_healthy_leader(now)) leader_ = kNobody;
  grants_.clear();
  // E1. Check again soon: the cluster may be starting, or a partition healing.
  if (!self_votes || !hears_quorum(now, self_votes)) {
    vacant_since_ = now;
    rearm_within(now, timing_.heartbeat_interval, 3 * timing_.heartbeat_interval);
    return std::nullopt;
  }
  if (now - vacant_since_ < standing_.yields_for) {  // E7
    rearm_within(now, timing_.heartbeat_interval, 3 * timing_.heartbeat_interval);
    return std::nullopt;
  }
  on_round(promised.round);
  pre_vote_ballot_ = next_ballot();
  grants_.insert(self_);
  unanswered_.clear();
  for (const Member& voter : membership_.voters()) {
    if (voter.node != self_ && hears(voter.node, now)) unanswered_.insert(voter.node);
  }
  asked_at_ = now;
  ++started_;
  rearm_within(now, timing_.election_timeout / 2, timing_.election_timeout);
  return PreVote{pre_vote_ballot_};
}

std::set<NodeId> Election::take_unanswered(Duration interval, Instant now) {
  if (!awaits_answers() || now - asked_at_ < interval || !hears_quorum(now, true)) return {};
  asked_at_ = now;
  return unanswered_;
}

bool Election::is_tested(NodeId node) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.last.health && peer->second.last.health->is_tested;
}

PreVoteReply Election::answer(const PreVote& asked, Instant now, Ballot promised,
                              bool self_votes) const {
  // E2, E5, E6.
  const bool is_leader_gone = !hears_healthy_leader(now) || is_closed(leader_);
  const bool misses_leader =
      is_leader_gone || (standing_.leader_fails && is_tested(asked.ballot.node));
  const bool granted = self_votes && misses_leader && asked.ballot > promised;
  return {asked.ballot, granted, promised};
}

void Election::on_answered(const PreVoteReply& reply, Instant now) {
  if (!reply.granted) {
    refused_ = reply.ballot;
    refused_at_ = now;
  } else if (is_closed(leader_)) {
    // E5. Give up the turn, so that the other node has time to sync its ballot.
    const Instant closed_at = *peers_.at(leader_).closed_at;
    if (deadline_ < closed_at + timing_.election_timeout / 2) {
      rearm_within(closed_at, timing_.election_timeout / 2, timing_.election_timeout);
    }
  } else if (standing_.challenges) {
    rearm_within(now, timing_.election_timeout / 2, timing_.election_timeout);  // E6, likewise
  }
}

bool Election::on_pre_vote_reply(NodeId from, const PreVoteReply& reply) {
  on_round(reply.promised.round);
  if (reply.ballot == pre_vote_ballot_) unanswered_.erase(from);
  if (!reply.granted || reply.ballot != pre_vote_ballot_ || grants_.empty()) return false;
  grants_.insert(from);
  return pre_vote_won();
}

// E7. Those that promised have waited for this node, so they run within two timeouts from now.
void Election::on_candidacy_failed(Instant now) {
  ++failed_candidacies_;
  rearm_within(now, 2 * timing_.election_timeout, 3 * timing_.election_timeout);
}

Duration Election::candidacy_timeout() const {
  return timing_.election_timeout * (1 << std::min(failed_candidacies_, 4));
}

void Election::hash_into(StateHasher& hasher) const {
  const auto& [self, membership, timing, prng, peers, leader, leader_ballot, leader_changes,
               leader_heard_at, deadline, highest_round, pre_vote_ballot, grants, unanswered,
               asked_at, started, failed_candidacies, refused, refused_at, standing, vacant_since] =
      *this;
  // Connections never close in an exploration, so a refused pre-vote has no effect. Nor do its
  // heartbeats tell of health, so no node challenges, yields or takes a detour. A repeated PreVote
  // does only what a late one would.
  hasher.add(self, membership, timing.heartbeat_interval.count(), timing.election_timeout.count());
  hasher.add_jitter(prng);
  for (const auto& [node, peer] : peers) {
    const auto& [ever_heard, heard_at, incarnation, incarnation_since, last, closed_at,
                 heartbeat_at] = peer;
    hasher.add(ever_heard, last, closed_at);
    if (!ever_heard) continue;
    hasher.add(heard_at, incarnation, incarnation_since);
  }
  hasher.add(leader, leader_ballot, deadline, highest_round, grants, failed_candidacies);
  // Leave out values that are not used in this state.
  if (leader != kNobody) hasher.add(leader_heard_at);
  if (!grants.empty()) hasher.add(pre_vote_ballot);
}

}  // namespace paxledger::paxos
