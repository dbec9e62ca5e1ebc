// Membership changes (docs/decisions/0025).
//
// The leader decides a change alone, with nothing in flight and nothing above it. The node that
// applies it begins a new epoch: without a leader, and with votes that count between nodes of this
// epoch only. The last leader runs first, so that there is a new one after two rounds of messages.

#include <algorithm>
#include <utility>

#include "core/engine/membership/membership_change.hpp"
#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

using paxos::Ballot;

// The block of a membership change was applied.
void Replica::Impl::begin_epoch() {
  std::optional<Ballot> led;
  if (leader_) {
    led = leader_->ballot();
    // The followers hold the value of this slot. The heartbeat tells them that it is decided.
    send_to_peers(own_heartbeat());
    end_leadership();
  }
  if (candidate_) abandon_candidacy();
  reads_.abandon_rounds();
  acceptor_.begin_epoch(membership().epoch());
  election_.begin_epoch(membership(), now_);
  find_voters();
  runs_next_ = led && is_member();
  if (led && !is_member() && !voters_.empty()) send(best_successor(), paxos::TakeOver{*led});
  std::string voters;
  for (const auto& voter : membership().voters()) {
    voters += (voters.empty() ? "" : ", ") + std::to_string(voter.node.value());
  }
  notice(Notice::Level::info, "epoch " + std::to_string(membership().epoch().value()) +
                                  " begins; the voters are " + voters);
}

void Replica::Impl::find_voters() {
  voters_.clear();
  for (const auto& [node, peer] : election_.peers()) {
    if (membership().contains(node)) voters_.push_back(node);
  }
}

void Replica::Impl::on(NodesChanged& input) {
  election_.set_peers(input.nodes);
  history_votes_.set_nodes(input.nodes);
  health_.on_peers_changed(election_);
  find_voters();
}

void Replica::Impl::vote_in_new_epoch() {
  if (runs_next_ && !is_non_voting()) {
    runs_next_ = false;
    if (!leader_ && !candidate_ && !election_.hears_healthy_leader(now_) && disk_keeps_up()) {
      campaign(election_.next_ballot());
    }
  }
  if (postponed_prepare_ && votes_on(postponed_prepare_->ballot)) {
    const paxos::Prepare prepare = *std::exchange(postponed_prepare_, std::nullopt);
    // Unless another candidate has won meanwhile.
    if (prepare.ballot >= election_.leader_ballot()) on(prepare.ballot.node, prepare);
  }
}

// --- planning a change -----------------------------------------------------------------------

void Replica::Impl::on(VotersWanted& input) {
  if (!leader_) {
    refuse(input.request, ErrorCode::no_quorum, "only the leader changes the voters");
  } else if (is_changing_voters()) {
    refuse(input.request, ErrorCode::overloaded, "another change of the voters is in progress");
  } else if (succession_.pauses_proposals()) {
    refuse(input.request, ErrorCode::overloaded, "the lead is being handed over");
  } else {
    change_.plan(input, this_step());
  }
}

// Once the new voters have a leader, they need the old ones no more.
void Replica::Impl::end_change() {
  if (!change_.next() || change_.next()->epoch() > membership().epoch() ||
      election_.leader_ballot().epoch != membership().epoch()) {
    return;
  }
  change_.end(ErrorCode::ok, {}, this_step());
}

// Precondition: this node leads, and a change is planned.
void Replica::Impl::propose_change() {
  if (!leader_->window().empty() || !leader_->is_past_barrier() || !window_has_room()) return;
  // V4. The version may have risen since the change was planned.
  const NodeId unfit = gate_.unfit_voter(membership(), *change_.next(), version());
  if (unfit != kNobody) {
    const std::string why = node_name(unfit) + " is not ready for cluster version " +
                            std::to_string(version().value()) + " yet";
    return change_.end(ErrorCode::no_quorum, why, this_step());
  }
  reads_.abandon_rounds();
  leader_->end_with_next();
  propose_batch({encode_change(*change_.next())});
}

// The first membership change among values that phase 1 found.
std::optional<Slot> Replica::Impl::find_change(
    const std::map<Slot, paxos::AcceptedValue>& values) const {
  for (auto value = values.upper_bound(applied_slot()); value != values.end(); ++value) {
    const auto batch = decode_batch(value->second.value);
    if (!batch || batch->commands.size() != 1) continue;
    if (apply_change(membership().epoch(), batch->commands.front())) return value->first;
  }
  return std::nullopt;
}

}  // namespace paxledger::engine
