#include "core/engine/membership/planned_change.hpp"

#include <set>
#include <vector>

namespace paxledger::engine {
namespace {

// Whether the peer hears this leader, which in turn hears it. Links may fail in one direction only.
bool is_following(NodeId peer, const Step& step) {
  const paxos::Heartbeat& last = step.election.peers().at(peer).last;
  return last.hears_leader && last.leader == step.settings.self;
}

}  // namespace

void PlannedChange::note_height(const Step& step) {
  if (noted_at_ && step.now - *noted_at_ < step.settings.timing.election_timeout) return;
  earlier_height_ = noted_at_ ? noted_height_ : step.applied.height();
  noted_height_ = step.applied.height();
  noted_at_ = step.now;
}

// Whether the peer has enough blocks to accept what the leader proposes next. Its report is a round
// trip behind the leader, so it is compared with an earlier height: else a distant node of a busy
// cluster would never seem complete.
bool PlannedChange::is_nearly_complete(NodeId peer, const Step& step) const {
  const Height height = step.election.peers().at(peer).last.head.height;
  return height.value() + accepts_ahead(step.settings) >= earlier_height_.value();
}

// `node` as a voter of the next epoch. Errors: bad_request or no_quorum, if it is not ready.
Result<paxos::Member> PlannedChange::next_voter(NodeId node, const Step& step) const {
  const auto incarnation = step.election.incarnation_of(node, step.now);
  for (const auto& voter : step.membership.voters()) {
    const bool is_same = !incarnation || *incarnation == voter.incarnation;
    if (voter.node == node && is_same) return voter;
  }
  const std::string name = node_name(node);
  if (!step.election.peers().contains(node)) {
    return Error{ErrorCode::bad_request, name + " is not in the configuration of the leader"};
  }
  if (!incarnation || !is_following(node, step)) {
    return Error{ErrorCode::no_quorum, name + " cannot be reached yet; start it, or wait a moment"};
  }
  if (!is_nearly_complete(node, step)) {
    const Height height = step.election.peers().at(node).last.head.height;
    return Error{ErrorCode::no_quorum, name + " has fetched " + std::to_string(height.value()) +
                                           " of " + std::to_string(step.applied.height().value()) +
                                           " blocks; wait until it has all"};
  }
  return paxos::Member{node, *incarnation};
}

void PlannedChange::plan(const VotersWanted& input, const Step& step) {
  request_ = input.request;
  if (input.epoch != step.membership.epoch()) {
    return end(ErrorCode::compare_failed,
               "the voters changed; run `paxledger member list`, and try again", step);
  }
  const std::set<NodeId> wanted(input.nodes.begin(), input.nodes.end());
  if (wanted.empty()) return end(ErrorCode::bad_request, "a cluster needs a voter", step);
  std::vector<paxos::Member> voters;
  std::size_t reachable = 0;
  for (const NodeId node : wanted) {
    auto voter = next_voter(node, step);
    if (!voter) return end(voter.error().code, voter.error().message, step);
    voters.push_back(*voter);
    const bool is_heard = step.election.incarnation_of(node, step.now) == voter->incarnation;
    reachable += node == step.settings.self || is_heard ? 1 : 0;
  }
  paxos::Membership next(step.membership.epoch().next(), std::move(voters));
  if (reachable < next.quorum_size()) {
    return end(ErrorCode::no_quorum,
               "only " + std::to_string(reachable) + " of these " + std::to_string(wanted.size()) +
                   " nodes can be reached: they would have no majority",
               step);
  }
  if (next.voters() == step.membership.voters()) return end(ErrorCode::ok, {}, step);
  next_ = std::move(next);
  expires_ = expiry(input.deadline, step.now);
}

// A node that lost its disk comes back as a new incarnation, and takes the place of the old one.
void PlannedChange::replace_lost_members(const VersionGate& gate, const Step& step) {
  std::vector<paxos::Member> voters = step.membership.voters();
  for (auto& [node, incarnation] : voters) {
    const auto heard = step.election.incarnation_of(node, step.now);
    if (!heard || !is_following(node, step) || !is_nearly_complete(node, step)) continue;
    if (gate.directory_of({node, *heard}) >= step.applied.store().version()) incarnation = *heard;
  }
  if (voters == step.membership.voters()) return;
  next_.emplace(step.membership.epoch().next(), std::move(voters));
}

void PlannedChange::answer(ErrorCode code, std::string message, const Step& step) {
  if (request_) step.reply(*request_, kv::CommandResult{code}, std::move(message));
  request_.reset();
  expires_ = Instant::never();
}

}  // namespace paxledger::engine
