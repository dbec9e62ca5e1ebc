#include "core/engine/membership/succession.hpp"

#include <algorithm>
#include <utility>

namespace paxledger::engine {
namespace {

// All but the last are in election timeouts.
constexpr int kPauseMax = 2;
constexpr int kElectionMax = 8;
constexpr int kHealthyMin = 10;
constexpr int kFailuresAreForgottenAfter = 1500;
constexpr int kWaitDoublingsMax = 5;

}  // namespace

std::string Succession::obstacle(NodeId node, const Knowledge& known, const Step& step) {
  if (!step.election.hears(node, step.now) || step.election.is_closed(node)) {
    return "is down, or the leader does not hear it";
  }
  const paxos::Heartbeat& last = step.election.peers().at(node).last;
  if (last.health && !last.health->hears_you) return "does not hear the leader";
  if (known.health.loses_data(node, step.election)) {
    return "has a link to the leader that loses large packets; check the MTU";
  }
  if (last.disk_full) return "has a full disk";
  if (last.health && last.health->disk_slow) return "has a disk that does not keep up";
  if (last.head.height < known.earlier_height) {
    return "is behind: it has " + std::to_string(last.head.height.value()) + " of " +
           std::to_string(step.applied.height().value()) + " blocks; wait until it has all";
  }
  if (last.non_voting || last.repairing || last.disputed) {
    return "is behind: it restores its history; wait until it votes";
  }
  if (last.health && !last.health->can_lead) return "is not well connected to a majority";
  return {};
}

void Succession::begin(NodeId successor, const Step& step) {
  const Duration timeout = step.settings.timing.election_timeout;
  attempt_ = Attempt{.successor = successor,
                     .ballot = step.election.leader_ballot(),
                     .resumes_at = step.now + kPauseMax * timeout,
                     .expires = step.now + kElectionMax * timeout};
}

void Succession::plan(const LeadWanted& input, const Knowledge& known, const Step& step) {
  const std::string name = node_name(input.node);
  const auto answer = [&](ErrorCode code, std::string message) {
    step.reply(input.request, kv::CommandResult{code}, std::move(message));
  };
  if (input.node == step.settings.self) return answer(ErrorCode::ok, {});
  if (!step.election.peers().contains(input.node)) {
    return answer(ErrorCode::bad_request, name + " is unknown; see `paxledger member list`");
  }
  if (!step.membership.contains(input.node)) {
    return answer(ErrorCode::bad_request, name + " is no voter; see `paxledger member list`");
  }
  if (const std::string why = obstacle(input.node, known, step); !why.empty()) {
    return answer(ErrorCode::compare_failed, name + " " + why);
  }
  step.notice(Notice::Level::info, "hands the lead to " + name + ", as an operator wants");
  begin(input.node, step);
  attempt_->request = input.request;
  attempt_->expires = std::min(attempt_->expires, expiry(input.deadline, step.now));
}

void Succession::count_return(Instant now) {
  doublings_ = std::min(doublings_ + 1, kWaitDoublingsMax);
  preferred_at_ = now;
}

void Succession::watch_leader(const Step& step) {
  const Duration timeout = step.settings.timing.election_timeout;
  if (step.now - preferred_at_ > kFailuresAreForgottenAfter * timeout) doublings_ = 0;
  if (step.election.leader() == kNobody) return;
  const auto leader = step.election.peers().find(step.election.leader());
  const bool is_other = leader != step.election.peers().end();
  const bool is_preferred =
      is_other && leader->second.last.health && leader->second.last.health->is_preferred;
  if (is_preferred && follows_other_) count_return(step.now);
  follows_other_ = is_other && !is_preferred;
}

void Succession::watch_preferred(const Knowledge& known, const Step& step) {
  if (step.settings.is_preferred) return;
  const Duration timeout = step.settings.timing.election_timeout;
  for (const auto& [node, peer] : step.election.peers()) {
    const auto& health = peer.last.health;
    const bool claims = health && health->is_preferred && health->is_tested;
    if (!claims || !step.membership.contains(node) || !obstacle(node, known, step).empty()) {
      healthy_since_.erase(node);
      continue;
    }
    const Instant since = healthy_since_.try_emplace(node, step.now).first->second;
    if (step.now - since < (kHealthyMin << doublings_) * timeout) continue;
    step.notice(Notice::Level::info,
                "hands the lead to " + node_name(node) + ", which is preferred");
    healthy_since_.clear();
    count_return(step.now);
    return begin(node, step);
  }
}

void Succession::plan_at_once(NodeId node, const Step& step) {
  begin(node, step);
  attempt_->drains = false;
}

NodeId Succession::take_due(const paxos::Leader& leader, const Step& step) {
  Attempt& attempt = *attempt_;
  if (attempt.asked_at) {
    if (step.now - *attempt.asked_at < step.settings.timing.resend_interval) return kNobody;
  } else if (attempt.drains) {
    if (!leader.is_past_barrier() || !leader.window().empty()) return kNobody;
    const Height head = step.election.peers().at(attempt.successor).last.head.height;
    const Slot held = std::max(slot_of(head), leader.highest_answered(attempt.successor));
    if (held < slot_of(step.applied.height())) return kNobody;
  }
  attempt.asked_at = step.now;
  return attempt.successor;
}

void Succession::settle(bool leads, const Step& step) {
  const std::string name = node_name(attempt_->successor);
  const paxos::Ballot newest = step.election.leader_ballot();
  if (newest != attempt_->ballot) {
    if (newest.node == attempt_->successor) return end(ErrorCode::ok, {}, step);
    return end(ErrorCode::timeout, node_name(newest.node) + " won the election, not " + name, step);
  }
  if (!leads) attempt_->resumes_at = Instant::never();
  if (step.now < next_deadline()) return;
  if (attempt_->asked_at || !leads) {
    return end(ErrorCode::timeout, name + " has not taken over in time", step);
  }
  end(ErrorCode::compare_failed, name + " is behind: it did not get the last writes in time", step);
}

Instant Succession::next_deadline() const {
  return attempt_ ? std::min(attempt_->resumes_at, attempt_->expires) : Instant::never();
}

void Succession::end(ErrorCode code, std::string message, const Step& step) {
  if (attempt_ && attempt_->request) {
    step.reply(*attempt_->request, kv::CommandResult{code}, std::move(message));
  }
  attempt_.reset();
}

}  // namespace paxledger::engine
