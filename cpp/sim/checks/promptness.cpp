#include "sim/checks/promptness.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "core/engine/consensus/validate.hpp"

namespace paxledger::sim {

namespace {

std::string milliseconds_of(Duration duration) {
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(duration).count()) +
         " ms";
}

std::string outvoted(const char* does, const paxos::Ballot& ballot, const paxos::Ballot& promised) {
  return std::string("outvoted: ") + does + " with ballot " + to_string(ballot) +
         " though it was told of the promise " + to_string(promised);
}

}  // namespace

// --- what a node has heard ------------------------------------------------------------------

bool PromptnessCheck::is_quorum_with(const OfNode& of, bool (*counts)(const Peer&),
                                     Instant now) const {
  const auto found = std::count_if(of.peers.begin(), of.peers.end(), [&](const auto& entry) {
    const Peer& peer = entry.second;
    return now - peer.heard_at < timing_.election_timeout && !peer.non_voting && counts(peer) &&
           of.membership.contains(entry.first);
  });
  return static_cast<std::size_t>(found) + 1 >= of.membership.quorum_size();
}

void PromptnessCheck::hear_leader(OfNode& of, NodeId leader, const paxos::Ballot& ballot,
                                  const State& before, Instant now) {
  if (ballot < before.promised) return;
  of.leader = leader;
  of.leader_ballot = ballot;
  of.leader_heard_at = now;
}

bool PromptnessCheck::hears_leader(const OfNode& of, Instant now) const {
  return of.leader != kNobody && now - of.leader_heard_at < timing_.election_timeout &&
         !of.peers.at(of.leader).closed_at;
}

void PromptnessCheck::closed(NodeId node, NodeId peer, Instant now) {
  std::optional<Instant>& closed_at = nodes_[node].peers[peer].closed_at;
  if (!closed_at) closed_at = now;
}

void PromptnessCheck::arrived(NodeId node, NodeId from, const paxos::Message& message,
                              const State& before, Instant now) {
  OfNode& of = nodes_[node];
  Peer& peer = of.peers[from];
  peer.heard_at = now;
  if (peer.closed_at && now >= *peer.closed_at + timing_.heartbeat_interval) peer.closed_at.reset();
  if (!engine::is_valid(message, from, before.promised.round)) return;
  if (const auto* promise = std::get_if<paxos::Promise>(&message)) {
    peer.non_voting = false;
    if (promise->complete && promise->ballot == of.ballot) of.promised_by.insert(from);
  } else if (const auto* nack = std::get_if<paxos::Nack>(&message)) {
    if (nack->promised > before.promised && nack->promised.epoch <= of.membership.epoch()) {
      of.outvoted = before.promised;
      of.outvoted_by = nack->promised;
    }
  } else if (const auto* reply = std::get_if<paxos::PreVoteReply>(&message)) {
    if (reply->granted) of.granted_by[reply->ballot].insert(from);
  } else if (const auto* prepare = std::get_if<paxos::Prepare>(&message)) {
    // A node that promises gives the candidate time to win, and knows no other leader meanwhile.
    const bool is_later = prepare->ballot.epoch != before.promised.epoch;  // it is not in it yet
    if (before.non_voting || is_later || prepare->ballot < before.promised) return;
    const bool led = of.leader == from && of.leader_ballot.epoch == prepare->ballot.epoch;
    of.leader = led ? from : kNobody;
    of.leader_ballot = prepare->ballot;
  } else if (const auto* asked = std::get_if<paxos::TakeOver>(&message)) {
    const bool is_behind = asked->ballot.epoch > of.membership.epoch();
    if (is_behind || before.promised > asked->ballot) return;
    of.asked_by.insert(asked->ballot);
    if (asked->ballot == of.leader_ballot) of.leader = kNobody;
  } else if (const auto* accept = std::get_if<paxos::Accept>(&message)) {
    hear_leader(of, from, accept->ballot, before, now);
  } else if (const auto* heartbeat = std::get_if<paxos::Heartbeat>(&message)) {
    peer.non_voting = heartbeat->non_voting;
    peer.follows = heartbeat->hears_leader && heartbeat->leader == node;
    if (heartbeat->leading) {
      hear_leader(of, from, heartbeat->promised, before, now);
    } else if (of.leader == from) {
      of.leader = kNobody;
    }
  }
}

// --- what it says ---------------------------------------------------------------------------

std::string PromptnessCheck::says(NodeId node, const paxos::Message& message, const State& before,
                                  const State& after, Instant now) const {
  const OfNode& of = nodes_.at(node);
  if (const auto* reply = std::get_if<paxos::PreVoteReply>(&message)) {
    // A node may find in this very step that its state is wrong, and then votes no more.
    return check_pre_vote(of, *reply, before.leads, !before.non_voting && !after.non_voting, now);
  }
  if (const auto* heartbeat = std::get_if<paxos::Heartbeat>(&message)) {
    if (before.non_voting == after.non_voting && heartbeat->non_voting != after.non_voting) {
      return std::string("heartbeat: ") + (after.non_voting ? "does not vote" : "votes") +
             " and says otherwise";
    }
    if (before.leads == after.leads && heartbeat->leading != after.leads) {
      return std::string("heartbeat: ") + (after.leads ? "leads" : "does not lead") +
             " and says otherwise";
    }
  }
  if (std::holds_alternative<paxos::PreVote>(message)) {
    if (before.non_voting && after.non_voting)
      return "election: asks for votes and does not vote itself";
    if (!is_quorum_with(
            of, [](const Peer&) { return true; }, now)) {
      return "election: asks for votes though it heard no majority for " +
             milliseconds_of(timing_.election_timeout);
    }
    if (of.disk_moved_at && now - *of.disk_moved_at >= timing_.election_timeout) {
      return "election: asks for votes though its disk did nothing for " +
             milliseconds_of(now - *of.disk_moved_at);
    }
  }
  return {};
}

std::string PromptnessCheck::check_pre_vote(const OfNode& of, const paxos::PreVoteReply& reply,
                                            bool leads, bool votes, Instant now) const {
  const bool heard = leads || hears_leader(of, now);
  // A node that promised a higher ballot since, as in a new epoch, may ignore the leader.
  if (reply.granted &&
      (leads || (heard && !of.said_leader_fails && reply.promised <= of.leader_ballot))) {
    return std::string("grant: grants a pre-vote though it ") +
           (leads ? "leads"
                  : "heard the leader, node " + std::to_string(of.leader.value()) + ", " +
                        milliseconds_of(now - of.leader_heard_at) + " ago");
  }
  const bool same_epoch = reply.ballot.epoch == reply.promised.epoch;
  if (!reply.granted && !heard && votes && same_epoch && reply.ballot > reply.promised) {
    return "grant: refuses a pre-vote for ballot " + to_string(reply.ballot) +
           " though it hears no leader and promised only " + to_string(reply.promised);
  }
  return {};
}

std::string PromptnessCheck::leaves(NodeId node, const paxos::Message& message, Instant now) {
  OfNode& of = nodes_.at(node);
  if (const auto* heartbeat = std::get_if<paxos::Heartbeat>(&message)) {
    of.said_leader_fails = heartbeat->health && heartbeat->health->stuck_bytes > 0;
  }
  const auto* prepare = std::get_if<paxos::Prepare>(&message);
  if (prepare == nullptr) return {};
  if (of.ballot != prepare->ballot) of.promised_by.clear();
  of.ballot = prepare->ballot;
  of.asked_at = now;
  if (prepare->ballot.epoch == of.led_in.next()) return {};
  if (prepare->ballot == of.asked_with) return {};
  // A Prepare may leave late, after another leader has asked, or in a new epoch, where it is void.
  if (!of.asked_by.empty() && *of.asked_by.begin() < prepare->ballot) {
    of.asked_by.erase(of.asked_by.begin());
    of.asked_with = prepare->ballot;
    return {};
  }
  if (prepare->ballot.epoch < of.membership.epoch()) return {};
  if (of.granted_by[prepare->ballot].size() + 1 < of.membership.quorum_size()) {
    return "election: runs with ballot " + to_string(prepare->ballot) + " that no majority granted";
  }
  return {};
}

// --- its disk -------------------------------------------------------------------------------

std::string PromptnessCheck::waits(NodeId node, std::uint64_t value_bytes, std::uint64_t last_bytes,
                                   Instant now) {
  OfNode& of = nodes_.at(node);
  if (!of.disk_moved_at) of.disk_moved_at = now;
  of.backlog_bytes += value_bytes;
  // The node accepts values until the bound is passed, so the last one may be of any size.
  if (value_bytes == 0 || of.backlog_bytes <= backlog_bytes_max_ + last_bytes) return {};
  return "backlog: values of " + std::to_string(of.backlog_bytes) +
         " bytes wait for its disk, where " + std::to_string(backlog_bytes_max_) +
         " and the last one may";
}

void PromptnessCheck::is_durable(NodeId node, std::uint64_t value_bytes, bool idle, Instant now) {
  OfNode& of = nodes_.at(node);
  of.backlog_bytes -= value_bytes;
  of.disk_moved_at = idle ? std::nullopt : std::optional(now);
  if (of.backlog_bytes <= backlog_bytes_max_) of.backlogged_since.reset();
}

// --- its timer ------------------------------------------------------------------------------

std::string PromptnessCheck::leads(NodeId node, const paxos::Ballot& ballot, Instant now) {
  OfNode& of = nodes_.at(node);
  if (of.leads_with != ballot) {
    of.leads_with = ballot;
    of.leads_since = now;
  }
  if (!is_quorum_with(
          of, [](const Peer&) { return true; }, now)) {
    return "leadership: leads though it heard no majority for " +
           milliseconds_of(timing_.election_timeout);
  }
  // At first their heartbeats may not have arrived yet.
  if (now - of.leads_since >= 2 * timing_.election_timeout &&
      !is_quorum_with(
          of, [](const Peer& peer) { return peer.follows; }, now)) {
    return "leadership: leads though no majority says to follow it";
  }
  if (of.outvoted == ballot) return outvoted("leads", ballot, of.outvoted_by);
  if (of.backlog_bytes > backlog_bytes_max_) {
    if (!of.backlogged_since) of.backlogged_since = now;
    if (now - *of.backlogged_since >= timing_.election_timeout) {
      return "backlog: leads though its disk has not kept up for " +
             milliseconds_of(now - *of.backlogged_since);
    }
  }
  return {};
}

std::string PromptnessCheck::runs(NodeId node, const paxos::Ballot& ballot, Instant now) const {
  const OfNode& of = nodes_.at(node);
  if (of.outvoted == ballot) return outvoted("runs", ballot, of.outvoted_by);
  // Nothing is sent before the node's own promise is durable. With enough promises it may be
  // catching up.
  if (of.ballot != ballot || of.promised_by.size() + 1 >= of.membership.quorum_size()) return {};
  // A candidate checks its timeouts every half heartbeat interval.
  const Duration most = timing_.resend_interval + timing_.heartbeat_interval / 2;
  if (now - of.asked_at <= most) return {};
  return "resend: runs with ballot " + to_string(ballot) + " and asked for promises " +
         milliseconds_of(now - of.asked_at) + " ago, though too few came";
}

}  // namespace paxledger::sim
