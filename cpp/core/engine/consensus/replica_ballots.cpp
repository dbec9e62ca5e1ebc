// Elections, phase 1 and phase 2.

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "core/engine/membership/membership_change.hpp"
#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

using paxos::Ballot;

paxos::Heartbeat Replica::Impl::own_heartbeat() const {
  paxos::Heartbeat heartbeat;
  heartbeat.promised = acceptor_.promised();
  heartbeat.leading = leader_.has_value();
  heartbeat.hears_leader = election_.hears_healthy_leader(now_);
  heartbeat.leader = heartbeat.hears_leader ? election_.leader() : kNobody;
  heartbeat.non_voting = is_non_voting();
  heartbeat.disk_full = log_.disk().full;
  heartbeat.snapshot = snapshots_.newest();
  heartbeat.head = applied_.head();
  heartbeat.repairing = !is_member() || !blocks_.has_blocks(applied_.height());
  if (!heartbeat.repairing) heartbeat.confirmed = history_votes_.confirmed(applied_.height());
  heartbeat.disputed = is_disputed();
  heartbeat.versions = gate_.own(version());
  heartbeat.data_bytes_max = settings_.limits.data_bytes_max;
  heartbeat.message_bytes_max = settings_.limits.message_bytes_max;
  heartbeat.is_watched = answers_.watches().is_watched(now_);
  return heartbeat;
}

void Replica::Impl::on(NodeId from, const paxos::Heartbeat& heartbeat) {
  election_.on_heartbeat(from, heartbeat, now_);
  if (heartbeat.leading && !refuses(from, heartbeat.promised)) {
    follow(heartbeat.promised);
    hear_decided(heartbeat.promised, slot_of(heartbeat.head.height));
  }
  if (heartbeat.head.height <= applied_.height()) compare_head(from, heartbeat);
}

// A leader of a later epoch says nothing about what this node accepted.
void Replica::Impl::hear_decided(Ballot ballot, Slot through) {
  if (ballot.epoch == membership().epoch()) learner_.hear(ballot, through);
}

// --- elections -----------------------------------------------------------------------------

void Replica::Impl::watch_election() {
  if (leader_) return;
  if (candidate_) {
    if (now_ - candidate_->progressed_at >= election_.candidacy_timeout() &&
        !candidate_receives()) {
      notice(Notice::Level::info,
             "gave up its candidacy with ballot " + to_string(candidate_->ballot()));
      abandon_candidacy();
      election_.on_candidacy_failed(now_);
    }
    return;
  }
  if (auto pre_vote =
          election_.on_timer(now_, acceptor_.promised(), !is_non_voting() && disk_keeps_up())) {
    send_to_voters(*pre_vote);
    if (election_.pre_vote_won()) campaign(election_.pre_vote_ballot());
  }
}

void Replica::Impl::resend_pre_votes() {
  if (leader_ || candidate_ || is_non_voting() || !disk_keeps_up()) return;
  for (const NodeId voter : election_.take_unanswered(settings_.timing.resend_interval, now_)) {
    send(voter, paxos::PreVote{election_.pre_vote_ballot()});
  }
}

bool Replica::Impl::candidate_receives() const {
  return std::any_of(voters_.begin(), voters_.end(), [this](NodeId voter) {
    return links_.may_bring_answer(voter, candidate_->progressed_at, now_);
  });
}

// E5. A node that lags would have to fetch blocks before it leads.
void Replica::Impl::on(ConnectionClosed& input) {
  const bool lags =
      learner_.highest().value() > applied_slot().value() + settings_.limits.window_slots;
  if (const auto early = election_.on_closed(input.peer, lags, now_)) {
    on(early->ballot.node, *early);
  }
}

void Replica::Impl::on(NodeId from, const paxos::PreVote& message) {
  const auto reply =
      election_.answer(message, now_, acceptor_.promised(), votes_on(message.ballot));
  election_.on_answered(reply, now_);
  send(from, reply);
}

void Replica::Impl::on(NodeId from, const paxos::PreVoteReply& message) {
  if (election_.on_pre_vote_reply(from, message) && !leader_ && !candidate_) {
    campaign(election_.pre_vote_ballot());
  }
}

void Replica::Impl::campaign(Ballot ballot) {
  election_.end_pre_vote();
  if (is_non_voting() || ballot <= acceptor_.promised()) return;
  notice(Notice::Level::info, "runs for leader with ballot " + to_string(ballot));
  acceptor_.promise(ballot);
  election_.on_round(ballot.round);
  // Store the ballot before it is used: after a restart, this node must not use it a second time.
  const Ticket promise = persist(paxos::PromiseRecord{ballot});
  candidate_ = Candidacy{{ballot, applied_slot().next(), now_}, promise};
  for (const NodeId voter : voters_) {
    send_once_durable(voter, paxos::Prepare{ballot, candidate_->first()});
  }
}

void Replica::Impl::abandon_candidacy() {
  candidate_.reset();
  election_.on_leader_gone(now_);
}

void Replica::Impl::step_down(const std::string& reason) {
  notice(Notice::Level::warning,
         "no longer leads with ballot " + to_string(leader_->ballot()) + ": " + reason);
  end_leadership();
}

void Replica::Impl::end_leadership() {
  leader_.reset();
  if (change_.next() && change_.next()->epoch() > membership().epoch()) {
    change_.end(ErrorCode::timeout, "the leader changed; `paxledger member list` shows who votes",
                this_step());
  }
  election_.on_leader_gone(now_);
  health_.on_new_leader();
  succession_.on_leadership_ended();
  requests_.on_leadership_lost();
  reads_.abandon_rounds();
}

void Replica::Impl::step_down_for(Ballot ballot) {
  if (leader_ && leader_->ballot() < ballot) {
    step_down("ballot " + to_string(ballot) + " is higher");
  }
  if (candidate_ && candidate_->ballot() < ballot) abandon_candidacy();
}

void Replica::Impl::follow(Ballot ballot) {
  step_down_for(ballot);
  runs_next_ = false;
  if (!election_.on_leader(ballot, now_)) return;
  notice(Notice::Level::info,
         "follows " + node_name(ballot.node) + " with ballot " + to_string(ballot));
  health_.on_new_leader();
  send_requests_again();
}

// --- phase 1 ---------------------------------------------------------------------------------

paxos::Promise Replica::Impl::promise_report(Ballot ballot, Slot first) const {
  paxos::Promise promise = acceptor_.report(ballot, first, settings_.limits.catch_up_bytes);
  promise.applied = applied_slot();
  return promise;
}

bool Replica::Impl::refuses(NodeId from, Ballot ballot) {
  if (ballot >= acceptor_.promised()) return false;
  // While this node's Prepare waits for the disk, the leader must not step down: the others would
  // know of no candidate, and run against this one.
  const bool is_prepare_waiting = candidate_ && candidate_->own_promise;
  if (is_prepare_waiting && ballot == election_.leader_ballot()) return true;
  send(from, paxos::Nack{acceptor_.promised()});
  return true;
}

void Replica::Impl::on(NodeId from, const paxos::Prepare& message) {
  if (message.ballot.node != from || refuses(from, message.ballot)) return;
  if (!votes_on(message.ballot)) {
    postponed_prepare_ = message;
    return;
  }
  acceptor_.promise(message.ballot);
  step_down_for(message.ballot);
  election_.on_round(message.ballot.round);
  if (election_.leader() != from) election_.on_leader_gone(now_);
  election_.on_promised(now_);
  // A candidate that is behind learns from this where to fetch blocks.
  if (applied_slot() >= message.first) send(from, own_heartbeat());
  persist(paxos::PromiseRecord{message.ballot});
  send_once_durable(from, promise_report(message.ballot, message.first));
}

void Replica::Impl::on(NodeId from, const paxos::Promise& message) {
  election_.on_vote(from);
  if (!candidate_ || message.ballot != candidate_->ballot()) return;
  for (const auto& accepted : message.accepted) {
    if (const auto batch = decode_batch(accepted.value); !batch) {
      notice(Notice::Level::error, "refused the promise of " + node_name(from) + ", slot " +
                                       std::to_string(accepted.slot.value()) + ": " +
                                       batch.error().message);
      return;
    }
  }
  const std::uint64_t parts = candidate_->parts_taken();
  if (auto next = candidate_->on_promise(from, message)) send(from, *next);
  if (candidate_->parts_taken() > parts) candidate_->progressed_at = now_;
}

void Replica::Impl::resend_prepares() {
  if (candidate_->own_promise) return;
  if (now_ - candidate_->sent_at < settings_.timing.resend_interval) return;
  candidate_->sent_at = now_;
  // While the long promise of one voter arrives, the voters that have promised must hear from us.
  // Otherwise they would become candidates themselves.
  const bool asks_all = !candidate_->has_quorum(membership()) && candidate_receives();
  for (const NodeId voter : voters_) {
    if (asks_all || !candidate_->has_vote_of(voter)) send(voter, candidate_->prepare_for(voter));
  }
}

void Replica::Impl::lead_if_elected() {
  if (!candidate_ || !candidate_->has_quorum(membership())) return;
  // Promises leave out slots that the peer has applied: fetch those blocks first.
  if (candidate_->applied_elsewhere() > applied_slot()) {
    catch_up(true);
    return;
  }
  Candidacy won = std::move(*candidate_);
  candidate_.reset();
  auto recovered = won.take_values();
  const auto change = find_change(recovered);
  leader_ = Leadership{{won.ballot(), applied_slot().next(), std::move(recovered), change},
                       BatchWait(settings_.timing.batch_wait_max)};
  election_.on_leader(won.ballot(), now_);
  health_.on_new_leader();
  notice(Notice::Level::info, "leads with ballot " + to_string(won.ballot()));

  propose_recovered();
  send_to_peers(own_heartbeat());
  reads_.abandon_rounds();
  requests_.on_leadership_won();
}

// Proposes the values again that phase 1 found, since they may have been chosen. After a power
// failure there may be more than fit into the window: then the rest follows later.
void Replica::Impl::propose_recovered() {
  while (!leader_->is_past_barrier() && window_has_room()) {
    if (auto value = leader_->take_recovered()) {
      propose(std::move(*value));
    } else if (leader_->next_slot() == Slot(1)) {
      // Nodes that join later learn the voters from it.
      std::vector<SharedBytes> commands{encode_change(first_)};
      add_first_version(gate_.of_new_cluster(), commands);
      propose_batch(commands);
    } else {
      propose_batch({});
    }
  }
}

// --- phase 2 ---------------------------------------------------------------------------------

bool Replica::Impl::window_has_room() const {
  return !leader_->is_ended() && leader_->window().size() < settings_.limits.window_slots &&
         leader_->window_bytes() < settings_.limits.window_bytes && !log_.is_backpressured();
}

void Replica::Impl::propose_batch(const std::vector<SharedBytes>& commands) {
  propose(encode_batch(leader_->next_proposal(wall_), settings_.work_bits, commands));
}

void Replica::Impl::propose(paxos::Value value) {
  const Slot slot = leader_->propose(value, now_);
  leader_->batch_wait.on_proposed(now_);
  const Ballot ballot = leader_->ballot();
  // Send first, so that all nodes write to their logs at the same time. The vote of this node
  // counts once its own log is durable.
  send_to_voters(paxos::Accept{ballot, slot, value, applied_slot()});
  told_applied_ = applied_slot();
  const bool accepted = acceptor_.accept(ballot, slot, value);
  invariant(accepted, "a leader accepts what it proposes");
  const Ticket ticket = persist(paxos::AcceptRecord{ballot, slot, std::move(value)});
  leader_->own_votes.emplace_back(ticket, slot);
}

void Replica::Impl::on(NodeId from, const paxos::Accept& message) {
  if (message.ballot.node != from || refuses(from, message.ballot)) return;
  follow(message.ballot);
  hear_decided(message.ballot, message.applied);
  links_.on_accept(from);
  if (votes_on(message.ballot)) accept_from(from, message);
  if (acceptor_.at(message.slot) == nullptr) catch_up_.on_skipped(message.slot);
}

void Replica::Impl::accept_from(NodeId leader, const paxos::Accept& message) {
  const paxos::Accepted accepted{message.ballot, message.slot};
  const paxos::AcceptedValue* held = acceptor_.at(message.slot);
  if (message.slot <= applied_slot() || (held != nullptr && held->ballot == message.ballot)) {
    // Applied, or accepted before: the answer was lost. The log writes in order, so once this
    // record is durable, the acceptance is too.
    acceptor_.promise(message.ballot);
    persist(paxos::PromiseRecord{message.ballot});
    send_once_durable(leader, accepted);
    return;
  }
  // Bound the memory: drop slots far ahead, and everything while the disk is behind. The leader
  // sends them again, or this node fetches the blocks. Always take the next slot, and replacements.
  const auto& limits = settings_.limits;
  if (message.slot.value() > applied_slot().value() + accepts_ahead(settings_)) return;
  const bool is_more = held == nullptr && message.slot != applied_slot().next();
  if (is_more && acceptor_.accepted_bytes() > 4 * limits.window_bytes) return;
  if (log_.is_backpressured()) return;
  if (const auto batch = decode_batch(message.value); !batch) {
    notice(Notice::Level::error,
           "refused a value from " + node_name(leader) + ": " + batch.error().message);
    return;
  }
  acceptor_.accept(message.ballot, message.slot, message.value);
  persist(paxos::AcceptRecord{message.ballot, message.slot, message.value});
  send_once_durable(leader, accepted);
}

void Replica::Impl::on(NodeId from, const paxos::Accepted& message) {
  if (!leader_ || message.ballot != leader_->ballot()) return;
  leader_->on_accepted(from, message.slot, membership(), now_);
}

void Replica::Impl::on(NodeId from, const paxos::Nack& message) {
  election_.on_round(message.promised.round);
  // The sender may be the only one that knew of a later epoch, and have lost its blocks. If a
  // majority is there, too few nodes follow this one, and it notices.
  if (message.promised.epoch > membership().epoch()) return;
  if (leader_ && leader_->ballot() < message.promised) {
    step_down(node_name(from) + " promised " + to_string(message.promised));
  }
  if (candidate_ && candidate_->ballot() < message.promised) abandon_candidacy();
}

void Replica::Impl::resend_accepts() {
  for (const NodeId voter : voters_) {
    if (links_.is_stuck(voter, now_)) continue;  // A copy would only wait behind the first.
    const Instant cleared_before = links_.cleared_before(voter, now_);
    const auto slots =
        leader_->take_unanswered(voter, settings_.timing.resend_interval,
                                 settings_.limits.catch_up_bytes, now_, cleared_before);
    for (const Slot slot : slots) {
      send(voter, paxos::Accept{leader_->ballot(), slot, leader_->window().at(slot).value,
                                applied_slot()});
    }
  }
}

}  // namespace paxledger::engine
