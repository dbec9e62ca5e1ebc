// Handing the lead to another node (core/engine/membership/succession.hpp).

#include <algorithm>
#include <tuple>

#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

void Replica::Impl::on(LeadWanted& input) {
  if (!leader_) {
    refuse(input.request, ErrorCode::no_quorum, "only the leader hands the lead over");
  } else if (succession_.is_under_way()) {
    refuse(input.request, ErrorCode::overloaded, "the lead is being handed over already");
  } else if (is_changing_voters()) {
    refuse(input.request, ErrorCode::overloaded, "a change of the voters is in progress");
  } else {
    succession_.plan(input, {health_, change_.earlier_height()}, this_step());
  }
}

void Replica::Impl::on(HandOver& /*input*/) {
  if (!leader_) return;
  succession_.end(ErrorCode::timeout, "the leader is stopping", this_step());
  if (const NodeId next = best_successor(); next != kNobody) {
    succession_.plan_at_once(next, this_step());
  }
}

void Replica::Impl::watch_preferred() {
  succession_.watch_leader(this_step());
  if (!leader_ || succession_.is_under_way() || is_changing_voters()) return;
  succession_.watch_preferred({health_, change_.earlier_height()}, this_step());
}

void Replica::Impl::hand_over() {
  succession_.settle(leader_.has_value(), this_step());
  if (!leader_ || !succession_.is_under_way()) return;
  const NodeId successor = succession_.take_due(*leader_, this_step());
  if (successor == kNobody) return;
  // The heartbeat lets the successor apply all slots, so that it needs no blocks.
  if (succession_.pauses_proposals()) send(successor, own_heartbeat());
  send(successor, paxos::TakeOver{leader_->ballot()});
}

// Of the voters that can lead, a preferred one, and otherwise the one that has most blocks.
NodeId Replica::Impl::best_successor() const {
  const auto rank = [this](NodeId voter) {
    const auto& last = election_.peers().at(voter).last;
    const bool can_lead = !last.health || last.health->can_lead;
    const bool is_preferred =
        last.health && last.health->is_preferred && last.head.height >= change_.earlier_height();
    return std::tuple(election_.hears(voter, now_), !last.non_voting, can_lead, is_preferred,
                      last.head.height);
  };
  const auto best = std::ranges::max_element(voters_, {}, rank);
  return best == voters_.end() ? kNobody : *best;
}

void Replica::Impl::on(NodeId from, const paxos::TakeOver& message) {
  // A late copy names a leader that this node does not follow any more.
  const bool has_promised = acceptor_.promised() > message.ballot;
  const bool is_behind = message.ballot.epoch > membership().epoch();
  if (message.ballot != election_.leader_ballot() || has_promised || is_behind || leader_ ||
      candidate_) {
    return;
  }
  notice(Notice::Level::info, node_name(from) + " asks it to take over");
  election_.on_leader_gone(now_);
  succession_.on_asked_to_lead();
  runs_next_ = true;
}

}  // namespace paxledger::engine
