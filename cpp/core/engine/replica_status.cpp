// What a replica reports about itself (core/engine/status.hpp).

#include <algorithm>

#include "core/engine/replica_impl.hpp"
#include "core/kv/topics/queues.hpp"

namespace paxledger::engine {

std::string_view to_string(Role role) {
  switch (role) {
    case Role::follower:
      return "follower";
    case Role::candidate:
      return "candidate";
    case Role::leader:
      return "leader";
  }
  return "unknown";
}

std::string_view to_string(Holdup holdup) {
  switch (holdup) {
    case Holdup::none:
      return "none";
    case Holdup::slow_link:
      return "slow_link";
    case Holdup::slow_disk:
      return "slow_disk";
    case Holdup::lost_data:
      return "lost_data";
  }
  return "unknown";
}

PeerStatus Replica::Impl::status_of(NodeId node, Instant now) const {
  const paxos::Election::Peer& peer = election_.peers().at(node);
  PeerStatus entry;
  entry.node = node;
  entry.heard = election_.hears(node, now);
  entry.ever_heard = peer.ever_heard;
  if (peer.ever_heard) entry.silent_for = now - peer.heard_at;
  entry.non_voting = peer.last.non_voting;
  entry.head = peer.last.head;
  entry.conflicting = history_votes_.contradicts(node);
  entry.disk_full = peer.last.disk_full;
  entry.disk_at_reserve = peer.last.health && peer.last.health->is_at_reserve;
  entry.versions = peer.last.versions;
  entry.snapshot = peer.last.snapshot;
  entry.is_preferred = peer.last.health && peer.last.health->is_preferred;
  entry.holdup = health_.holdup(node, links_, election_, settings_.timing, now);
  entry.says_data_is_lost = entry.heard && peer.last.health && peer.last.health->loses_data;
  return entry;
}

Status Replica::Impl::status(Instant now) const {
  Status status;
  status.self = settings_.self;
  status.role = role();
  status.leader = election_.hears_healthy_leader(now) ? election_.leader() : kNobody;
  status.promised = acceptor_.promised();
  status.chosen = std::max(applied_slot(), learner_.highest());
  status.head = applied_.head();
  status.non_voting = is_non_voting();
  status.repairing = is_incomplete() || diverged_;
  status.repair_reason = repair_reason();
  status.repair_through = blocks_.needed();
  status.hears_quorum = election_.hears_quorum(now, !is_non_voting());
  status.revision = applied_.store().revision();
  status.keys = applied_.store().key_count();
  status.sessions = applied_.store().session_count();
  status.leases = applied_.store().leases().size();
  status.watches = answers_.watches().size();
  const DataLimit::Limit limit = data_limit_.lowest(voters_);
  status.data_bytes = applied_.store().memory_bytes();
  status.data_bytes_max = limit.bytes;
  status.data_limit_node = limit.node;
  status.data_full = limit.is_reached_by(status.data_bytes);
  const NodeLimit budget = message_limit_.lowest(voters_);
  status.message_bytes = kv::budgeted_bytes(applied_.store().tree(), applied_.store().runs());
  status.message_bytes_max = budget.bytes;
  status.message_limit_node = budget.node;
  status.queued_commands = requests_.queued();
  status.queued_bytes = requests_.queued_bytes();
  status.slots_in_flight = leader_ ? leader_->window().size() : 0;
  status.pending_requests = requests_.size() + reads_.size() + answers_.postponed();
  status.elections_started = election_.started();
  status.leader_changes = election_.leader_changes();
  for (const auto& [node, peer] : election_.peers()) status.peers.push_back(status_of(node, now));
  if (leader_ && !leader_->window().empty()) {
    status.oldest_proposal_age = now - leader_->window().begin()->second.proposed_at;
  }
  status.is_stalled = is_stalled();
  status.disk_slow = health_.own().disk_slow;
  status.is_preferred = settings_.is_preferred;
  status.detour = health_.detour();
  if (checkpoints_.verified()) status.checkpoint = checkpoints_.verified()->record;
  status.snapshot = snapshots_.newest();
  status.disk_full = log_.disk().full;
  status.disk_at_reserve = log_.disk().at_reserve;
  status.versions = gate_.own(version());
  status.awaits_peers = !peer_log_positions_.may_vote();
  status.epoch = membership().epoch();
  for (const auto& voter : membership().voters()) status.voters.push_back(voter.node);
  return status;
}

std::vector<QueuedItem> Replica::Impl::queue(std::size_t count_max) const {
  std::vector<QueuedItem> items;
  requests_.describe(items, count_max);
  reads_.describe(items, count_max);
  return items;
}

}  // namespace paxledger::engine
