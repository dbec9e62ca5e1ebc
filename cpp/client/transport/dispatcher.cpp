// Sending: which node gets a request, and when the next one does.
#include "client/transport/dispatcher.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::client {
namespace {

using std::chrono::duration_cast;
using std::chrono::milliseconds;

constexpr auto kSuspectTime = std::chrono::seconds(1);
constexpr auto kUnreachableBackoff = milliseconds(50);
constexpr auto kBackoffMin = milliseconds(20);
constexpr auto kBackoffMax = milliseconds(500);
constexpr auto kHandshakeGrace = std::chrono::seconds(1);
// A handshake takes two to six round trips, so this stands for a few milliseconds of distance.
constexpr auto kHeadStart = milliseconds(10);
constexpr auto kOldNewsAfter = std::chrono::seconds(5);

// Either the machine answers, so that another try to connect ends quickly, or the last try is old.
bool is_worth_another_try(const std::optional<net::DialEvent>& obstacle, Clock::time_point now) {
  using Kind = net::DialEvent::Kind;
  if (!obstacle) return false;
  return obstacle->kind == Kind::closed || obstacle->kind == Kind::refused ||
         obstacle->kind == Kind::accepted || obstacle->began < now - kOldNewsAfter;
}

// Adds one of the client's own requests, if there is one. Returns false if the packet is full.
bool add_own(auto& request, wire::RequestWriter& packet) {
  if (request && !packet.add(*request)) return false;
  request.reset();
  return true;
}

}  // namespace

Dispatcher::Dispatcher(const Options& options, std::string public_key, Seed seed, Host& host)
    : options_(options),
      public_key_(std::move(public_key)),
      host_(&host),
      prng_(seed),
      links_(options.endpoints.size()) {
  invariant(!links_.empty(), "a dispatcher has somewhere to send to");
  const auto at = [&](std::size_t place) {
    return options.order.empty() ? place : options.order[place];
  };
  for (std::size_t place = 0; place < links_.size(); ++place)
    links_[at(place)].next = at((place + 1) % links_.size());
  preferred_ = options.balance ? prng_.below(links_.size()) : at(0);
  if (preferred_ != at(0)) race_ = Race{.drawn = preferred_, .rival = at(0)};
}

void Dispatcher::submit(Request request, Clock::time_point now) {
  const std::uint64_t id = add(std::move(request), now);
  const Request& added = requests_.at(id);
  if (now >= added.deadline) {
    // Else it would depend on the moment of the next tick whether it is sent.
    fail(id, {ErrorCode::timeout, "the time was up before it was sent"}, now);
  } else if (added.is_write()) {
    need_session(id, now);
  } else {
    dispatch(id, now);
  }
}

std::uint64_t Dispatcher::add(Request request, Clock::time_point now) {
  request.since = now;
  request.submitted_deadline = request.deadline;
  request.next_endpoint = request.only_endpoint.value_or(preferred_);
  // A short deadline, too, leaves time to ask every node.
  const auto share = (request.deadline - now) / static_cast<std::int64_t>(links_.size() + 1);
  request.attempt_timeout = std::min<Clock::duration>(options_.attempt_timeout, share);
  if (std::ranges::all_of(links_, [](const Link& link) { return link.state == LinkState::down; })) {
    for (Link& link : links_) link.is_wanted |= !request.only_endpoint;
  }
  if (race_ && !request.only_endpoint)
    race_->rival_starts_at = std::min(race_->rival_starts_at, now + kHeadStart);
  requests_.emplace(++last_id_, std::move(request));
  return last_id_;
}

void Dispatcher::dispatch(std::uint64_t id, Clock::time_point now) {
  Request& request = requests_.at(id);
  request.phase = Phase::queued;
  request.since = now;
  if (request.stop.stop_requested() && !request.is_write())
    return fail(id, {ErrorCode::timeout, "the call was cancelled"}, now);
  for (std::size_t endpoint = 0; request.needs_release_0_2() && endpoint < links_.size();
       ++endpoint) {
    if (!links_[endpoint].is_old || request.only_endpoint.value_or(endpoint) != endpoint) continue;
    request.unable.set(endpoint);
    if (!request.inability) request.inability = too_old(endpoint, Version(2));
  }
  if (const auto endpoint = choose_endpoint(request, now)) {
    links_[*endpoint].is_wanted |= links_[*endpoint].state == LinkState::down;
    request.endpoint = *endpoint;
    links_[*endpoint].queue.push_back(id);
    return limit_drain(request, now);
  }
  note_trouble(now);
  const auto other = std::find_if(links_.begin(), links_.end(),
                                  [](const Link& link) { return !link.other_cluster.empty(); });
  const bool is_worth_waiting = request.may_answer_later.any() && !request.is_cluster_replaced;
  // A call that fails at once must not leave the next one without a node that has returned.
  if (!request.only_endpoint && (request.inability || other != links_.end())) {
    for (Link& link : links_) link.is_wanted |= link.state == LinkState::down;
  }
  if (request.inability && !is_worth_waiting) {
    fail_as_unable(id, *request.inability, now);
  } else if (other != links_.end() && !request.is_unknown()) {
    fail(id, {ErrorCode::bad_request, other->other_cluster}, now);
  } else if (closing_) {
    fail(id, {ErrorCode::shutting_down, "no node can be reached"}, now);
  } else {
    request.phase = Phase::backing_off;
    request.resume_at = now + kUnreachableBackoff;
  }
}

// Returns the first node from `next_endpoint` on that may answer. Suspect nodes come last.
std::optional<std::size_t> Dispatcher::choose_endpoint(const Request& request,
                                                       Clock::time_point now) const {
  if (request.only_endpoint) return request.unable.any() ? std::nullopt : request.only_endpoint;
  for (const bool suspects_too : {false, true}) {
    std::size_t endpoint = request.next_endpoint;
    for (std::size_t i = 0; i < links_.size(); ++i, endpoint = after(endpoint)) {
      const Link& link = links_[endpoint];
      if (link.state == LinkState::down || !link.other_cluster.empty() || request.unable[endpoint])
        continue;
      if (suspects_too || now >= link.suspect_until) return endpoint;
    }
  }
  if (!request.inability || request.is_write()) return std::nullopt;
  // Before the read fails: a node that was down may be back, and able to answer.
  for (std::size_t endpoint = 0; endpoint < links_.size(); ++endpoint) {
    const Link& link = links_[endpoint];
    if (request.unable[endpoint] || request.redialled[endpoint]) continue;
    if (is_worth_another_try(link.obstacle, now) && now >= link.suspect_until) return endpoint;
  }
  return std::nullopt;
}

void Dispatcher::fill_packet(std::size_t endpoint, wire::RequestWriter& packet,
                             Clock::time_point now) {
  Link& link = links_[endpoint];
  std::uint64_t count = 0;
  while (has_queued(endpoint)) {
    const bool has_room = add_own(link.probe, packet) && add_own(link.question, packet) &&
                          add_own(link.leader_question, packet) &&
                          add_own(link.pulse_request, packet);
    if (!has_room || !has_queued(endpoint)) break;
    const std::uint64_t id = link.queue.front();
    const auto found = requests_.find(id);
    const bool is_here = found != requests_.end() && found->second.phase == Phase::queued &&
                         found->second.endpoint == endpoint;
    if (const auto* wanted = is_here ? obstructing_cluster(found->second, link) : nullptr) {
      link.queue.pop_front();
      divert(id, *wanted, now);
      continue;
    }
    if (is_here && !packet.add(message_of(id, found->second, link, now))) break;
    link.queue.pop_front();
    if (!is_here) continue;
    Request& request = found->second;
    request.phase = Phase::sent;
    request.since = request.advanced_at = now;
    request.serial = ++last_serial_;
    if (request.attempts > 0) ++counters_.retries;
    if (request.attempts++ == 0) request.first_sent = now;
    ++request.unanswered;
    request.answers.asked.set(endpoint);
    if (link.sent++ == 0) {
      link.last_reply = now;
      link.tcp.reset();
    }
    link.sent_bytes += request.command_bytes();
    if (request.is_poll()) park(endpoint, id, now);
    ++count;
  }
  counters_.requests_sent += count;
  if (count > 0) ++counters_.packets_sent;
}

wire::ClientRequest Dispatcher::message_of(std::uint64_t id, const Request& request,
                                           const Link& link, Clock::time_point now) const {
  // The node is told to give up a little earlier, so that its reason still arrives in time.
  const auto left = duration_cast<milliseconds>(request.deadline - now).count();
  const auto budget =
      static_cast<std::uint32_t>(std::clamp<std::int64_t>(left * 9 / 10, 1, 86'400'000));
  return std::visit(
      [&](const auto& body) -> wire::ClientRequest {
        if constexpr (std::is_same_v<std::decay_t<decltype(body)>, Write>) {
          return wire::ExecuteRequest{id, budget, body.bytes};
        } else {
          auto message = body;
          message.id = id;
          message.budget_ms = budget;
          if constexpr (requires { message.with_outcomes; }) message.with_outcomes &= !link.is_old;
          return message;
        }
      },
      request.body);
}

// Stops waiting for the node. If its reply still comes, it counts as one to an earlier attempt.
void Dispatcher::end_attempt(Request& request) {
  if (request.phase != Phase::sent) return;
  --links_[request.endpoint].sent;
  links_[request.endpoint].sent_bytes -= request.command_bytes();
  request.phase = Phase::backing_off;
}

void Dispatcher::try_next_node(std::uint64_t id, Clock::time_point now) {
  Request& request = requests_.at(id);
  // The loss of a node alone is no trouble, or thousands of clients might dial it again at once.
  if (!request.only_endpoint && links_[request.endpoint].state != LinkState::down)
    note_trouble(now);
  request.next_endpoint = after(request.endpoint);
  if (request.inability && !request.is_write()) {
    // A slow node may have what another has pruned. But a replaced cluster does not come back.
    if (request.is_cluster_replaced) request.unable.set(request.endpoint);
    if (request.phase == Phase::queued && links_[request.endpoint].state == LinkState::down)
      request.redialled.set(request.endpoint);
  }
  if (request.phase == Phase::sent) request.silent_endpoint = request.endpoint;
  end_attempt(request);
  dispatch(id, now);
}

void Dispatcher::back_off(Request& request, Clock::time_point now) {
  const auto longest =
      std::min<milliseconds>(kBackoffMin * (1 << std::min(request.backoffs, 5u)), kBackoffMax);
  const auto half = static_cast<std::uint64_t>(longest.count() / 2);
  ++request.backoffs;
  request.refusals = 0;
  request.phase = Phase::backing_off;
  request.resume_at = now + milliseconds(static_cast<std::int64_t>(prng_.between(half, 2 * half)));
}

void Dispatcher::prefer_another(std::size_t endpoint, Clock::time_point now) {
  if (preferred_ != endpoint) return;
  preferred_ = after(endpoint);
  plan_survey(now);
}

void Dispatcher::note_trouble(Clock::time_point now) {
  troubled_until_ = now + kSuspectTime;
  end_move(now);

  // If the trouble outlasts an election, perhaps only a node that was lost can serve.
  const auto is_down = [](const Link& link) { return link.state == LinkState::down; };
  if (std::ranges::none_of(links_, is_down) || (redial_at_ && now < *redial_at_)) return;
  const bool has_lasted = redial_at_ && now - *redial_at_ < kOldNewsAfter;
  for (Link& link : links_) link.is_wanted |= has_lasted && is_down(link);
  redial_at_ = now + milliseconds(static_cast<std::int64_t>(prng_.between(1000, 2000)));
}

bool Dispatcher::needs_more_nodes(Clock::time_point now) const {
  const auto is_down = [](const Link& link) { return link.state == LinkState::down; };
  const auto down = static_cast<std::size_t>(std::ranges::count_if(links_, is_down));
  // If a majority is left, a node that returns seldom serves more. note_trouble() covers that case.
  if (2 * down < links_.size()) return false;
  return down == links_.size() || (now < troubled_until_ && (!idle() || has_polls()));
}

void Dispatcher::suspect(std::size_t endpoint, Clock::time_point now) {
  links_[endpoint].suspect_until = now + kSuspectTime;
  prefer_another(endpoint, now);
}

void Dispatcher::dialled(std::size_t endpoint, const net::DialEvent& event, Clock::time_point now) {
  using Kind = net::DialEvent::Kind;
  if (event.kind == Kind::up || event.is_progress) counters_.set_up_at = now;
  if (event.kind == Kind::up) return connected(endpoint, now);
  if (event.is_progress) return wait_for_handshake(endpoint, now);
  Link& link = links_[endpoint];
  link.accepted = event.kind != Kind::resolving && event.kind != Kind::unresolved &&
                  event.kind != Kind::refused && event.kind != Kind::timed_out &&
                  event.kind != Kind::local_failure;
  // While a handshake is under way, how the one before it failed says more.
  const bool repeats_handshake = link.obstacle && (link.obstacle->kind == Kind::not_zeromq ||
                                                   link.obstacle->kind == Kind::handshake_closed);
  if (event.kind != Kind::accepted || !repeats_handshake) link.obstacle = event;
  if (event.kind == Kind::key_refused) link.refused = true;
  if (event.kind == Kind::not_zeromq) link.refused = false;
  if (event.is_down()) disconnected(endpoint, now);
}

// Questions such as `status` have short deadlines, so that a silent node costs little time. But a
// secured connection takes six round trips to open, and a distant node must not pass for silent.
void Dispatcher::wait_for_handshake(std::size_t endpoint, Clock::time_point now) {
  for (auto& [id, request] : requests_) {
    if (!request.is_admin() || request.only_endpoint != endpoint) continue;
    const Clock::time_point latest = request.submitted_deadline + net::kHandshakeTimeout;
    request.deadline = std::clamp(now + kHandshakeGrace, request.deadline, latest);
  }
}

void Dispatcher::connected(std::size_t endpoint, Clock::time_point now) {
  Link& link = links_[endpoint];
  if (race_ && (endpoint == race_->drawn || (endpoint == race_->rival && race_->has_rival_started)))
    end_race(endpoint);
  if (endpoint == preferred_ || link.state == LinkState::down) plan_survey(now);
  link.state = LinkState::up;
  link.refused = false;
  link.obstacle.reset();
  link.other_cluster.clear();
  link.suspect_until = now;
  for (auto& [id, request] : requests_) {
    if (request.phase == Phase::backing_off && request.backoffs == 0) request.resume_at = now;
  }
  // Polls return to a node that has failed its check if no other one is connected.
  for (Link& other : links_)
    other.check_failed |= now < other.suspect_until && !other.polls.empty();
}

void Dispatcher::forget_connection(Link& link) {
  link.is_old = false;
  link.other_cluster.clear();
  link.queue.clear();
  link.tcp.reset();
  link.probe.reset();
  link.probe_id = 0;
  link.cluster = std::make_shared<KnownCluster>();
  link.question.reset();
  link.inquiry = {};
  link.leader_question.reset();
  link.pulse_request.reset();
  link.renews_pulses_at = {};
}

void Dispatcher::disconnected(std::size_t endpoint, Clock::time_point now) {
  Link& link = links_[endpoint];
  if (race_ && endpoint == race_->drawn) end_race(race_->rival);
  if (race_ && endpoint == race_->rival) end_race(race_->drawn);
  link.state = LinkState::down;
  forget_connection(link);
  drop_from_move(endpoint, now);
  prefer_another(endpoint, now);
  unpark_all(endpoint);
  std::vector<std::uint64_t> affected;
  for (const auto& [id, request] : requests_) {
    const bool is_here = request.phase == Phase::sent || request.phase == Phase::queued;
    if (is_here && request.endpoint == endpoint) affected.push_back(id);
  }
  // Retry in the order of the calls, so that pipelined writes arrive in that order too.
  std::sort(affected.begin(), affected.end());
  for (const std::uint64_t id : affected) {
    const auto found = requests_.find(id);
    if (found == requests_.end()) continue;
    const Request& request = found->second;
    if (request.phase == Phase::sent && (request.only_endpoint || request.is_admin())) {
      fail(id,
           {ErrorCode::timeout,
            "the connection to " + options_.endpoints[endpoint] + " broke before the answer"},
           now);
    } else if (request.only_endpoint && link.obstacle && request.since <= link.obstacle->began) {
      // Only a try that began after the call shows that its node cannot be reached.
      fail(id, explain(request, link.refused ? ErrorCode::unauthorized : ErrorCode::io), now);
    } else {
      try_next_node(id, now);
    }
  }
}

void Dispatcher::tick(Clock::time_point now) {
  ticked_at_ = now;
  tend_race(now);
  tend_move(now);
  tend_survey(now);
  for (std::size_t endpoint = 0; endpoint < links_.size(); ++endpoint) tend_polls(endpoint, now);
  for (Link& link : links_) tend_inquiry(link, now);
  std::vector<std::uint64_t> expired, slow, ready;
  for (auto& [id, request] : requests_) {
    advance(request);
    if (now >= request.deadline) {
      expired.push_back(id);
    } else if (request.phase == Phase::backing_off) {
      if (now >= request.resume_at) ready.push_back(id);
    } else if (takes_too_long(request, now)) {
      slow.push_back(id);
    } else {
      probe_if_silent(request, now);
    }
  }
  for (Link& link : links_) link.oldest_answered.reset();
  // Keep the order of the calls. A write that waits for its session then ends before the request
  // that opens the session, and its error can quote the answers to that request.
  std::sort(expired.begin(), expired.end());
  std::sort(slow.begin(), slow.end());
  std::sort(ready.begin(), ready.end());
  for (const std::uint64_t id : expired) {
    if (requests_.contains(id)) expire(id, now);
  }
  for (const std::uint64_t id : slow) {
    const auto found = requests_.find(id);
    if (found == requests_.end() || !may_copy(found->second, now)) continue;
    const std::size_t endpoint = found->second.endpoint;
    if (links_[endpoint].state != LinkState::up || links_[endpoint].inquiry.held.contains(id))
      suspect(endpoint, now);
    try_next_node(id, now);
  }
  for (const std::uint64_t id : ready) {
    if (requests_.contains(id)) dispatch(id, now);
  }
  while (!waiting_.empty() && !requests_.contains(waiting_.front())) waiting_.pop_front();
  if (!waiting_.empty()) open_session(now);
  release_waiting(now);
}

void Dispatcher::check_invariants() const {
  std::vector<std::size_t> sent(links_.size());
  std::vector<std::size_t> sent_bytes(links_.size());
  for (const auto& [id, request] : requests_) {
    invariant(request.unanswered <= request.attempts, "only an attempt can lack an answer");
    if (request.phase != Phase::sent) continue;
    invariant(request.only_endpoint.value_or(request.endpoint) == request.endpoint,
              "a request for one node is sent to no other");
    ++sent[request.endpoint];
    sent_bytes[request.endpoint] += request.command_bytes();
  }
  for (std::size_t endpoint = 0; endpoint < links_.size(); ++endpoint) {
    const Link& link = links_[endpoint];
    invariant(link.sent == sent[endpoint] && link.sent_bytes == sent_bytes[endpoint],
              "a link counts exactly the requests that wait for its node");
    invariant(link.state != LinkState::down || link.polls.empty(),
              "no poll waits on a broken connection");
  }
  invariant(!move_ || !move_->is_draining || links_[*move_->to].state == LinkState::up,
            "requests wait for a move only while its target is connected");
  invariant((session_state_ == SessionState::opening) == requests_.contains(opening_),
            "a session is opening exactly while its request is under way");
}

}  // namespace paxledger::client
