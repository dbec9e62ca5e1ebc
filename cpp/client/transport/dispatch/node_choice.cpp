#include "client/transport/dispatch/node_choice.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::client {
namespace {

// A handshake takes two to six round trips, so this stands for a few milliseconds of distance.
constexpr auto kHeadStart = std::chrono::milliseconds(10);
constexpr Duration kSearchAnswerTimeout = std::chrono::seconds(2);

// Nodes before 0.5 refuse the question who leads, but every refusal names the leader too.
NodeId leader_in(const wire::ValueReply& reply) {
  const bool is_serving = reply.code == ErrorCode::ok || reply.code == ErrorCode::bad_request ||
                          reply.code == ErrorCode::unauthorized;
  return is_serving ? reply.leader : kNobody;
}

}  // namespace

NodeChoice::NodeChoice(const Options& options, const Links& links, Prng& prng, RequestIds& ids)
    : links_(links),
      prng_(prng),
      ids_(ids),
      attempt_timeout_(options.attempt_timeout),
      is_balancing_(options.balance && links.size() > 1),
      preferred_(options.balance ? prng.below(links.size()) : links.first()),
      question_ids_(links.size()) {
  if (preferred_ != links.first()) race_ = Race{.drawn = preferred_, .rival = links.first()};
}

void NodeChoice::leave(std::size_t endpoint, Clock::time_point now) {
  if (preferred_ != endpoint) return;
  preferred_ = links_.after(endpoint);
  plan_survey(now);
}

void NodeChoice::plan_survey(Clock::time_point now) {
  if (is_balancing_) survey_.plan(now);
}

NodeChoice::Decision NodeChoice::hand_over(const HandOver& change) {
  preferred_ = change.to;
  spare_.set(change.from);
  return change;
}

// --- The race, and connections

void NodeChoice::start_race(Clock::time_point now) {
  if (race_) race_->rival_starts_at = std::min(race_->rival_starts_at, now + kHeadStart);
}

NodeChoice::Decision NodeChoice::tick_race(Clock::time_point now) {
  if (!race_ || race_->has_rival_started || now < race_->rival_starts_at) return {};
  race_->has_rival_started = true;
  if (links_[race_->rival].is_up()) {
    plan_survey(now);
    return end_race(race_->rival);
  }
  // The driver dials a node for which something is queued. The answer is not needed.
  queue_question(race_->rival);
  return {};
}

NodeChoice::Decision NodeChoice::end_race(std::size_t winner) {
  const Race race = *std::exchange(race_, std::nullopt);
  unsent_.reset(race.rival);
  if (winner == race.rival && preferred_ == race.drawn)
    return hand_over({.from = race.drawn, .to = race.rival});
  spare_[race.rival] = race.has_rival_started;
  return {};
}

NodeChoice::Decision NodeChoice::connecting(std::size_t endpoint, Clock::time_point now) {
  const bool wins =
      race_ && (endpoint == race_->drawn || (endpoint == race_->rival && race_->has_rival_started));
  const Decision decision = wins ? end_race(endpoint) : Decision();
  if (endpoint == preferred_ || links_[endpoint].is_down()) plan_survey(now);
  return decision;
}

NodeChoice::Decision NodeChoice::disconnecting(std::size_t endpoint) {
  unsent_.reset(endpoint);
  if (race_ && endpoint == race_->drawn) return end_race(race_->rival);
  if (race_ && endpoint == race_->rival) return end_race(race_->drawn);
  return {};
}

NodeChoice::Decision NodeChoice::disconnected(std::size_t endpoint, Clock::time_point now) {
  const Decision decision = drop_from_move(endpoint, now);
  leave(endpoint, now);
  return decision;
}

bool NodeChoice::take_spare(std::size_t endpoint) {
  if (!spare_[endpoint] || !links_[endpoint].is_idle()) return false;
  spare_.reset(endpoint);
  if (endpoint == preferred_ || links_[endpoint].is_down()) return false;
  unsent_.reset(endpoint);
  return true;
}

// --- The beginning of a move, and its questions

NodeChoice::Decision NodeChoice::note_result(const Request& request, std::size_t endpoint,
                                             Clock::time_point now) {
  if (!is_balancing_ || is_closed_) return {};
  if (!leader_search_.count(request, now) || move_) return {};
  if (links_[preferred_].is_down()) preferred_ = endpoint;
  if (endpoint != preferred_) return {};
  move_ = Move{.seeks_leader = true, .from = endpoint};
  leader_search_.begin(endpoint);
  return ask(endpoint, now);
}

NodeChoice::Decision NodeChoice::tick_survey(Clock::time_point now) {
  if (move_ || now < survey_.due_at()) return {};
  // Requests skip the nodes that are down.
  for (std::size_t i = 0; i < links_.size() && links_[preferred_].is_down(); ++i)
    preferred_ = links_.after(preferred_);
  if (is_closed_ || !links_[preferred_].is_up()) {
    survey_.cancel();  // The next connection plans another.
    return {};
  }
  survey_.plan_repeat(now);
  if (links_.is_troubled(now)) return {};
  move_ = Move{.from = preferred_};
  survey_.begin(preferred_);
  return ask(preferred_, now);
}

std::uint64_t NodeChoice::queue_question(std::size_t endpoint) {
  unsent_.set(endpoint);
  question_ids_[endpoint] = ids_.next();
  return question_ids_[endpoint];
}

bool NodeChoice::add_unsent(std::size_t endpoint, wire::RequestWriter& packet) {
  if (!unsent_[endpoint]) return true;
  const wire::AdminRequest question{.id = question_ids_[endpoint], .action = "leader"};
  if (!packet.add(question)) return false;
  unsent_.reset(endpoint);
  return true;
}

NodeChoice::Decision NodeChoice::ask(std::size_t endpoint, Clock::time_point now) {
  move_->question = queue_question(endpoint);
  move_->asked = endpoint;
  move_->asked_at = now;
  move_->until = now + kSearchAnswerTimeout;
  return Reach{.endpoint = endpoint, .needs_cluster = move_->to.has_value()};
}

SearchStep NodeChoice::judge(const wire::ValueReply& reply, Clock::time_point now) {
  const Link& asked = links_[move_->asked];
  const DistanceSample sample{asked.node, leader_in(reply), now - move_->asked_at};
  if (move_->asked == move_->from)
    return move_->seeks_leader ? leader_search_.take_present(sample) : survey_.take_present(sample);
  const bool is_same_cluster = asked.cluster.is_same_cluster(links_[move_->from].cluster);
  return move_->seeks_leader ? leader_search_.take_candidate(sample, is_same_cluster)
                             : survey_.take_candidate(sample, is_same_cluster);
}

NodeChoice::Decision NodeChoice::take_answer(const wire::ValueReply& reply, Clock::time_point now) {
  const SearchStep step = judge(reply, now);
  switch (step) {
    case SearchStep::ask_present:
      return ask(move_->from, now);
    case SearchStep::ask_candidate:
      return move_->to ? ask(*move_->to, now) : try_next_candidate(now);
    case SearchStep::next_candidate:
      return try_next_candidate(now);
    case SearchStep::move:
      move_->is_draining = true;
      move_->until = now + attempt_timeout_;
      return Drain{};
    case SearchStep::stay:
    case SearchStep::give_up:
      break;
  }
  end_move(step == SearchStep::give_up, now);
  return {};
}

NodeChoice::Decision NodeChoice::try_next_candidate(Clock::time_point now) {
  if (move_->to) spare_.set(*move_->to);
  LeaderSearch::Candidate next;
  if (move_->seeks_leader) {
    next = leader_search_.next_candidate(links_, now);
  } else {
    next.endpoint = survey_.next_candidate(links_, prng_, now);
  }
  move_->to = next.endpoint;
  if (!move_->to || next.is_leader_avoided) {
    end_move(true, now);
    return {};
  }
  spare_.reset(*move_->to);
  return ask(*move_->to, now);
}

// --- The end of a move

void NodeChoice::limit_drain(const Request& request, Clock::time_point now) {
  if (is_draining(request.endpoint))
    move_->until = std::min(move_->until, now + request.attempt_timeout);
}

NodeChoice::Decision NodeChoice::tick_move(Clock::time_point now) {
  if (move_ && preferred_ != move_->from) cancel_move(now);
  if (!move_) return {};
  const Link& from = links_[move_->from];
  if (move_->is_draining && from.backlog.requests == 0 && !from.cluster.holds_any())
    return complete_move(now);
  return now >= move_->until ? drop_from_move(move_->asked, now) : Decision();
}

// The node is silent, or its connection is down.
NodeChoice::Decision NodeChoice::drop_from_move(std::size_t endpoint, Clock::time_point now) {
  if (!move_ || (endpoint != move_->from && endpoint != move_->to)) return {};
  if (endpoint != move_->from && !move_->is_draining) return try_next_candidate(now);
  end_move(true, now);
  return {};
}

NodeChoice::Decision NodeChoice::complete_move(Clock::time_point now) {
  const HandOver change{.from = move_->from, .to = *move_->to, .is_move = true};
  move_->to.reset();
  if (!move_->seeks_leader) plan_survey(now);  // A third node may be nearer still.
  leader_search_.forget_failures();
  end_move(false, now);
  return hand_over(change);
}

void NodeChoice::end_move(bool has_failed, Clock::time_point now) {
  if (!move_) return;
  if (move_->to) spare_.set(*move_->to);
  if (move_->seeks_leader) leader_search_.end(has_failed, now);
  move_.reset();
}

void NodeChoice::close(Clock::time_point now) {
  is_closed_ = true;
  cancel_move(now);
}

Clock::time_point NodeChoice::next_tick() const {
  const Clock::time_point due = move_ ? move_->until : survey_.due_at();
  return race_ && !race_->has_rival_started ? std::min(due, race_->rival_starts_at) : due;
}

void NodeChoice::check_invariants() const {
  invariant(!move_ || !move_->is_draining || links_[*move_->to].is_up(),
            "requests wait for a move only while its target is connected");
}

}  // namespace paxledger::client
