// A busy client moves to the leader, where nothing must be forwarded (docs/decisions/0099).
//
//  1. After many writes or linearizable reads, it asks its node who leads.
//  2. If that is another node, it finds its endpoint, and repeats the question to both in turns.
//     The quickest answer of each is its distance.
//  3. If the leader is no further away, new requests wait until the old node has answered all that
//     it was sent. Then they go to the leader. So none overtakes another, and none is sent twice.
//
// Any trouble ends a move, and the requests that waited go to the old node after all. A move to a
// nearer node (dispatcher_nearness.cpp) uses the same questions and the same last step.
#include <algorithm>
#include <utility>

#include "client/transport/dispatcher.hpp"

namespace paxledger::client {
namespace {

// A client is busy if it completes so many requests within the window.
constexpr std::size_t kBusyRequests = 20;
constexpr Duration kBusyWindow = std::chrono::seconds(1);
constexpr std::size_t kBytesPerRequest = std::size_t{32}
                                         << 10;  // A larger write counts as several.

// The pause between two searches doubles while the leader is far away, or out of reach.
constexpr Duration kSearchPause = std::chrono::seconds(1);
constexpr int kSearchPauseDoublingsMax = 6;
constexpr Duration kSearchAnswerTimeout = std::chrono::seconds(2);
constexpr int kDistanceSamplesMin = 3;
constexpr int kDistanceSamplesMax = 16;

bool needs_the_leader(const Request& request) {
  constexpr auto kLinearizable = kv::Consistency::linearizable;
  if (const auto* get = std::get_if<wire::GetRequest>(&request.body))
    return get->consistency == kLinearizable;
  if (const auto* view = std::get_if<wire::ViewRequest>(&request.body))
    return view->consistency == kLinearizable && !view->revision;
  return request.is_write();
}

}  // namespace

void Dispatcher::count_demand(const Request& request, std::size_t endpoint, Clock::time_point now) {
  if (!options_.balance || links_.size() == 1 || closing_) return;
  if (request.only_endpoint || !needs_the_leader(request)) return;
  if (now - demand_.since > kBusyWindow) {
    demand_.since = now;
    demand_.requests = 0;
  }
  demand_.requests += 1 + request.command_bytes() / kBytesPerRequest;
  if (demand_.requests < kBusyRequests || move_ || now < demand_.next_search) return;
  if (links_[preferred_].state == LinkState::down) preferred_ = endpoint;
  if (endpoint != preferred_) return;
  move_ = Move{.from = endpoint};
  move_->tried.set(endpoint);
  ask_who_leads(endpoint, now);
}

void Dispatcher::ask_who_leads(std::size_t endpoint, Clock::time_point now) {
  Link& link = links_[endpoint];
  link.is_wanted |= link.state == LinkState::down;
  // Some of the endpoints may belong to a cluster that has replaced this one.
  if (move_->to && link.cluster->instance.empty() && !link.inquiry.is_open)
    ask_for_cluster(link, kv::Consistency::local, now);
  link.leader_question = wire::AdminRequest{.id = ++last_id_, .action = "leader"};
  move_->question = last_id_;
  move_->asked = endpoint;
  move_->asked_at = now;
  move_->until = now + kSearchAnswerTimeout;
}

// A client knows the id of a node only once that has answered.
void Dispatcher::try_next_candidate(Clock::time_point now) {
  if (move_->to) links_[*move_->to].is_spare = true;
  move_->to.reset();
  if (move_->goal == Move::Goal::nearer_node) return try_next_neighbour(now);
  const auto rank = [this](const Link& link) {
    return std::pair(link.node == move_->leader, link.state != LinkState::down);
  };
  for (std::size_t endpoint = 0; endpoint < links_.size(); ++endpoint) {
    const Link& link = links_[endpoint];
    if (move_->tried[endpoint] || now < link.suspect_until || !link.other_cluster.empty()) continue;
    if (is_avoided(endpoint, now)) {
      if (link.node == move_->leader) return give_up_move(now);
      continue;
    }
    if (!move_->to || rank(link) > rank(links_[*move_->to])) move_->to = endpoint;
  }
  if (!move_->to) return give_up_move(now);
  move_->tried.set(*move_->to);
  move_->to_candidate = Duration::max();
  links_[*move_->to].is_spare = false;
  ask_who_leads(*move_->to, now);
}

void Dispatcher::take_leader(const wire::ValueReply& reply, Clock::time_point now) {
  Move& move = *move_;
  if (move.goal == Move::Goal::nearer_node) return take_distance(reply, now);
  const Duration round_trip = now - move.asked_at;
  const bool leads = names_the_leader(reply) && reply.leader == links_[move.asked].node;
  if (move.asked == move.from) {
    if (leads) demand_.failed_searches = 0;
    if (leads || !names_the_leader(reply)) return end_move(now);
    move.leader = reply.leader;
    move.to_present = std::min(move.to_present, round_trip);
    return move.to ? ask_who_leads(*move.to, now) : try_next_candidate(now);
  }
  // A leader that was deposed may not know it yet.
  if (!leads || reply.leader != move.leader) return try_next_candidate(now);

  move.to_candidate = std::min(move.to_candidate, round_trip);
  const bool is_near = is_no_further(move.to_candidate, move.to_present);
  if (++move.samples >= kDistanceSamplesMin && is_move_within_cluster() && is_near) {
    begin_to_drain(now);
  } else if (move.samples < kDistanceSamplesMax) {
    ask_who_leads(move.from, now);
  } else {
    give_up_move(now);
  }
}

bool Dispatcher::is_move_within_cluster() const {
  const KnownCluster& present = *links_[move_->from].cluster;
  const KnownCluster& found = *links_[*move_->to].cluster;
  return present.id == found.id && present.instance == found.instance;
}

void Dispatcher::begin_to_drain(Clock::time_point now) {
  move_->is_draining = true;
  move_->until = now + options_.attempt_timeout;
  for (const auto& [id, request] : requests_) {
    if (request.phase == Phase::queued) limit_drain(request, now);
  }
}

// A move must not use up the time of a request with a short deadline.
void Dispatcher::limit_drain(const Request& request, Clock::time_point now) {
  if (!is_draining(request.endpoint)) return;
  move_->until = std::min(move_->until, now + request.attempt_timeout);
}

void Dispatcher::tend_move(Clock::time_point now) {
  if (!move_) return;
  const Link& from = links_[move_->from];
  if (preferred_ != move_->from) return end_move(now);
  if (move_->is_draining && from.sent == 0 && from.inquiry.held.empty()) return complete_move(now);
  if (now >= move_->until) drop_from_move(move_->asked, now);
}

// The node is silent, or its connection is down.
void Dispatcher::drop_from_move(std::size_t endpoint, Clock::time_point now) {
  if (!move_ || (endpoint != move_->from && endpoint != move_->to)) return;
  if (endpoint == move_->from || move_->is_draining) return give_up_move(now);
  try_next_candidate(now);
}

void Dispatcher::complete_move(Clock::time_point now) {
  hand_over(move_->from, *std::exchange(move_->to, std::nullopt));
  // A third node may be nearer still.
  if (move_->goal == Move::Goal::nearer_node) plan_survey(now);
  demand_.failed_searches = 0;
  ++counters_.moves;
  end_move(now);
}

// Makes `to` the preferred node, and gives it the requests that were not sent yet.
void Dispatcher::hand_over(std::size_t from, std::size_t to) {
  for (auto& [id, request] : requests_) {
    if (request.next_endpoint == from && !request.only_endpoint) request.next_endpoint = to;
  }
  for (const std::uint64_t id : std::exchange(links_[from].queue, {})) {
    const auto found = requests_.find(id);
    if (found == requests_.end()) continue;
    Request& request = found->second;
    if (request.phase != Phase::queued || request.endpoint != from) continue;
    if (!request.only_endpoint && !request.unable[to]) request.endpoint = to;
    links_[request.endpoint].queue.push_back(id);
  }
  preferred_ = to;
  links_[from].is_spare = true;
}

void Dispatcher::give_up_move(Clock::time_point now) {
  const bool sought_the_leader = move_->goal == Move::Goal::leader;
  end_move(now);
  if (sought_the_leader)
    demand_.failed_searches = std::min(demand_.failed_searches + 1, kSearchPauseDoublingsMax);
}

void Dispatcher::end_move(Clock::time_point now) {
  if (!move_) return;
  if (move_->to) links_[*move_->to].is_spare = true;
  if (move_->goal == Move::Goal::leader)
    demand_.next_search = now + kSearchPause * (1 << demand_.failed_searches);
  move_.reset();
}

bool Dispatcher::take_hang_up_wish(std::size_t endpoint) {
  Link& link = links_[endpoint];
  if (!link.is_spare) return false;
  if (link.sent > 0 || !link.queue.empty() || !link.polls.empty() || !link.inquiry.held.empty())
    return false;
  link.is_spare = false;
  if (endpoint == preferred_ || link.state == LinkState::down) return false;
  forget_connection(link);
  link.state = LinkState::untried;
  link.obstacle.reset();
  link.is_wanted = false;
  return true;
}

}  // namespace paxledger::client
