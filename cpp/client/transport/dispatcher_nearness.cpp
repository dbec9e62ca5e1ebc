// With Options::balance, clients spread over the nearest nodes only (docs/decisions/0099).
//
// The race keeps the first request from going far. The client dials a random node. If that is not
// connected after a short head start, it also dials the first node of its order, and takes the one
// that is connected first.
//
// The survey corrects a choice that a race or a failure has made. The client times the question who
// leads at its node. If the answer comes within kDistanceSlack, no node can be much nearer.
// Otherwise it compares the other nodes with its own, one by one, and moves to one that is clearly
// nearer. A survey that has missed a node is repeated, less and less often.
#include <algorithm>
#include <utility>
#include <vector>

#include "client/transport/dispatcher.hpp"

namespace paxledger::client {
namespace {

// A program that ends sooner needs no survey.
constexpr Duration kSurveyDelay = std::chrono::milliseconds(500);
constexpr Duration kSurveyPause = std::chrono::seconds(1);
constexpr int kSurveyPauseDoublingsMax = 6;
// The quickest of these answers counts. The first may include a handshake.
constexpr int kSurveySamples = 4;

}  // namespace

void Dispatcher::tend_race(Clock::time_point now) {
  if (!race_ || race_->has_rival_started || now < race_->rival_starts_at) return;
  race_->has_rival_started = true;
  Link& rival = links_[race_->rival];
  if (rival.state == LinkState::up) {
    end_race(race_->rival);
    return plan_survey(now);
  }
  // The driver dials a node for which something is queued. The answer is not needed.
  rival.leader_question = wire::AdminRequest{.id = ++last_id_, .action = "leader"};
}

void Dispatcher::end_race(std::size_t winner) {
  const Race race = *std::exchange(race_, std::nullopt);
  links_[race.rival].leader_question.reset();
  if (winner == race.rival && preferred_ == race.drawn) return hand_over(race.drawn, race.rival);
  links_[race.rival].is_spare = race.has_rival_started;
}

void Dispatcher::plan_survey(Clock::time_point now) {
  if (!options_.balance || links_.size() == 1) return;
  survey_ = {.at = std::min(survey_.at, now + kSurveyDelay)};
  if (move_) move_->measured.reset();  // The survey under way does not replace this one.
}

void Dispatcher::tend_survey(Clock::time_point now) {
  if (move_ || now < survey_.at) return;
  // Requests skip the nodes that are down.
  for (std::size_t i = 0; i < links_.size() && links_[preferred_].state == LinkState::down; ++i)
    preferred_ = after(preferred_);
  if (closing_ || links_[preferred_].state != LinkState::up) {
    survey_ = {};  // The next connection plans another.
    return;
  }
  survey_.at = now + kSurveyPause * (1 << survey_.repeats);
  survey_.repeats = std::min(survey_.repeats + 1, kSurveyPauseDoublingsMax);
  if (now < troubled_until_) return;
  move_ = Move{.goal = Move::Goal::nearer_node, .from = preferred_};
  move_->tried.set(preferred_);
  move_->measured.set(preferred_);
  ask_who_leads(preferred_, now);
}

void Dispatcher::take_distance(const wire::ValueReply& reply, Clock::time_point now) {
  Move& move = *move_;
  const Duration round_trip = now - move.asked_at;
  if (move.asked == move.from) {
    move.to_present = std::min(move.to_present, round_trip);
    if (move.to_present <= kDistanceSlack) {
      survey_ = {};
      return end_move(now);
    }
    if (move.to) return ask_who_leads(*move.to, now);
    return ++move.samples < kSurveySamples ? ask_who_leads(move.from, now)
                                           : try_next_candidate(now);
  }
  // A node without a leader cannot serve, however near it is.
  if (!names_the_leader(reply)) return try_next_candidate(now);
  move.to_candidate = std::min(move.to_candidate, round_trip);
  if (++move.samples < kSurveySamples) return ask_who_leads(move.from, now);
  if (is_no_further(move.to_present, move.to_candidate)) {
    move.measured.set(move.asked);
  } else if (is_move_within_cluster()) {
    return begin_to_drain(now);
  }
  try_next_candidate(now);
}

// Draws the next candidate, so that the clients of a far node spread over the near ones.
void Dispatcher::try_next_neighbour(Clock::time_point now) {
  std::vector<std::size_t> candidates;
  bool is_complete = true;
  for (std::size_t endpoint = 0; endpoint < links_.size(); ++endpoint) {
    const Link& link = links_[endpoint];
    // The next connection to such a node plans another survey.
    if (link.state == LinkState::down || !link.other_cluster.empty()) continue;
    is_complete &= move_->measured[endpoint];
    if (!move_->tried[endpoint] && now >= link.suspect_until && !is_avoided(endpoint, now))
      candidates.push_back(endpoint);
  }
  if (candidates.empty()) {
    if (is_complete) survey_ = {};
    return end_move(now);
  }
  const std::size_t candidate = candidates[prng_.below(candidates.size())];
  move_->to = candidate;
  move_->tried.set(candidate);
  move_->samples = 0;
  move_->to_candidate = Duration::max();
  links_[candidate].is_spare = false;
  ask_who_leads(candidate, now);
}

}  // namespace paxledger::client
