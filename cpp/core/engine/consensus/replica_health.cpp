// Connects the judgement of health (core/engine/consensus/health.hpp) with the proposals, the
// elections and the requests of the replica.

#include <algorithm>
#include <utility>

#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

void Replica::Impl::watch_health() {
  const bool was_stalled = is_stalled();
  const NodeId old_detour = health_.detour();
  HealthWatch::Own own{.may_run = !is_non_voting() && disk_keeps_up(),
                       .disk_lags = !log_.keeps_up(settings_.timing.election_timeout, now_)};
  if (leader_) {
    suspect_silent_voters();
    own.stalled_bytes = stalled_bytes();
    const auto& window = leader_->window();
    own.is_late = !window.empty() &&
                  now_ - window.begin()->second.proposed_at >= settings_.timing.election_timeout;
    own.refuses_on_old_news = counts_silent_full_disk();
  }
  for (auto& probe : health_.judge(own, links_, this_step())) {
    send(probe.to, std::move(probe.message));
  }
  election_.set_standing(health_.standing(), now_);

  if (is_stalled() && !was_stalled) {
    notice(Notice::Level::warning, "gets no majority for slot " +
                                       std::to_string(applied_slot().next().value()) +
                                       "; gives way if the others can do better");
  }
  if (health_.detour() == old_detour) return;
  if (health_.detour() != kNobody) {
    notice(Notice::Level::warning,
           "cannot reach the leader; sends requests through " + node_name(health_.detour()));
  }
  // Without any way to the leader, the requests keep waiting for their answers.
  if (way_to_leader() != kNobody) send_requests_again();
}

// The others may be a majority without such a voter, so no stall would show it.
void Replica::Impl::suspect_silent_voters() {
  const auto sample = leader_->take_sample(settings_.timing.election_timeout, now_);
  if (!sample) return;
  for (const NodeId voter : voters_) {
    if (sample->answered.contains(voter) || election_.peers().at(voter).last.non_voting) continue;
    if (!links_.carries(voter, sample->proposed_at, now_)) health_.suspect(voter, 0, this_step());
  }
}

// A proposal also makes progress while slow links carry it to a majority. That no longer counts
// for a link that has lost it twice: otherwise each copy would look like progress.
std::size_t Replica::Impl::stalled_bytes() {
  if (leader_->window().empty()) return 0;
  const paxos::Leader::Open& oldest = leader_->window().begin()->second;
  const auto is_on_its_way = [&](NodeId voter) {
    const paxos::Leader::Copy copy = oldest.copy_for(voter);
    return !oldest.votes.contains(voter) && copy.resends < 2 &&
           links_.carries(voter, copy.sent_at, now_);
  };
  const auto coming = static_cast<std::size_t>(std::ranges::count_if(voters_, is_on_its_way));
  if (oldest.votes.size() + coming >= membership().quorum_size()) leader_->on_progress(now_);
  return leader_->stalled_for(now_) < settings_.stall_timeout() ? 0 : oldest.value.size();
}

void Replica::Impl::on(NodeId from, const paxos::LinkProbe& message) {
  send(from, paxos::LinkProbeAck{message.id});
}

void Replica::Impl::on(NodeId from, const paxos::LinkProbeAck& message) {
  health_.on_ack(from, message, now_);
}

NodeId Replica::Impl::way_to_leader() const {
  if (health_.detour() != kNobody) return health_.detour();
  return !leader_ && election_.hears_healthy_leader(now_) ? election_.leader() : kNobody;
}

// In an idle cluster, nothing else shows that a node which is behind gets no data.
void Replica::Impl::send_fetched(NodeId to, paxos::Message message) {
  if (links_.was_lost(to, message, now_)) health_.suspect(to, 0, this_step());
  send(to, std::move(message));
}

void Replica::Impl::send_requests_again() {
  reads_.ask_again_at(now_);
  requests_.on_new_leader();
  forward_waiting();
}

}  // namespace paxledger::engine
