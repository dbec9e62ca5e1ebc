#include "client/transport/dispatcher.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "client/transport/dispatch/errors.hpp"
#include "client/transport/dispatch/reply_meaning.hpp"

namespace paxledger::client {
namespace {

constexpr auto kUnreachableBackoff = std::chrono::milliseconds(50);
constexpr auto kHandshakeGrace = std::chrono::seconds(1);
// Six backoffs take about a second in total.
constexpr std::uint32_t kBackoffsAtOverloadedNode = 6;
// With more requests under way, next_tick() does not look at each.
constexpr std::size_t kRequestsToLookAt = 16;

}  // namespace

Dispatcher::Dispatcher(const Options& options, std::string public_key, Seed seed, Host& host)
    : options_(options),
      prng_(seed),
      links_(options, !public_key.empty()),
      choice_(options, links_, prng_, ids_),
      resends_(options),
      session_(options, std::move(public_key), host) {}

// --- The way to a node

void Dispatcher::submit(Request request, Clock::time_point now) {
  const std::uint64_t id = ids_.next();
  const Request& added = add(id, std::move(request), now);
  if (now >= added.deadline) {
    // Else it would depend on the moment of the next tick whether it is sent.
    fail(id, {ErrorCode::timeout, "the time was up before it was sent"}, now);
  } else if (added.is_write()) {
    need_session(id, now);
  } else {
    dispatch(id, now);
  }
}

Request& Dispatcher::add(std::uint64_t id, Request request, Clock::time_point now) {
  request.since = now;
  request.submitted_deadline = request.deadline;
  request.next_endpoint = request.only_endpoint.value_or(choice_.preferred());
  // A short deadline, too, leaves time to ask every node.
  const auto share = (request.deadline - now) / static_cast<std::int64_t>(links_.size() + 1);
  request.attempt_timeout = std::min<Clock::duration>(options_.attempt_timeout, share);
  if (!request.only_endpoint) {
    if (links_.are_all_down()) links_.redial_lost();
    choice_.start_race(now);
  }
  return requests_.add(id, std::move(request));
}

void Dispatcher::need_session(std::uint64_t id, Clock::time_point now) {
  if (session_.admit(id, requests_.at(id), now)) return dispatch(id, now);
  open_session(now);
  release_writes(now);
}

void Dispatcher::open_session(Clock::time_point now) {
  std::optional<Request> opening = session_.open(requests_, ids_, now);
  if (!opening) return;
  add(session_.opening_id(), std::move(*opening), now);
  dispatch(session_.opening_id(), now);
}

void Dispatcher::release_writes(Clock::time_point now) {
  while (const auto id = session_.release_next(requests_, now)) dispatch(*id, now);
}

void Dispatcher::dispatch(std::uint64_t id, Clock::time_point now) {
  Request& request = requests_.at(id);
  request.phase = Phase::queued;
  request.since = now;
  if (request.stop.stop_requested() && !request.is_write())
    return fail(id, {ErrorCode::timeout, "the call was cancelled"}, now);
  const std::optional<std::size_t> endpoint = links_.choose(request, now);
  if (!endpoint) return found_no_node(id, now);
  request.endpoint = *endpoint;
  links_[*endpoint].redial_if_down();
  links_[*endpoint].queue.push_back(id);
  choice_.limit_drain(request, now);
}

void Dispatcher::found_no_node(std::uint64_t id, Clock::time_point now) {
  Request& request = requests_.at(id);
  note_trouble(now);
  const Link* const foreign = links_.find_other_cluster();
  const bool is_worth_waiting = request.may_answer_later.any() && !request.is_cluster_replaced;
  // A call that fails at once must not leave the next one without a node that has returned.
  if (!request.only_endpoint && (request.inability || foreign != nullptr)) links_.redial_lost();
  if (request.inability && !is_worth_waiting) {
    fail(id, explain_inability(request, answers_to(request), links_), now);
  } else if (foreign != nullptr && !request.is_unknown()) {
    fail(id, {ErrorCode::bad_request, foreign->other_cluster}, now);
  } else if (is_closing_) {
    fail(id, {ErrorCode::shutting_down, "no node can be reached"}, now);
  } else {
    request.phase = Phase::backing_off;
    request.resume_at = now + kUnreachableBackoff;
  }
}

void Dispatcher::fill_packet(std::size_t endpoint, wire::RequestWriter& packet,
                             Clock::time_point now) {
  Link& link = links_[endpoint];
  std::uint64_t count = 0;
  while (has_queued(endpoint)) {
    const bool has_room = link.transfer.add_unsent(packet) && link.cluster.add_unsent(packet) &&
                          choice_.add_unsent(endpoint, packet) && link.polls.add_unsent(packet);
    if (!has_room || !has_queued(endpoint)) break;
    const std::uint64_t id = link.queue.front();
    Request* const request = requests_.find(id);
    if (request == nullptr || !is_queued_at(*request, endpoint)) {
      link.queue.pop_front();
    } else if (const KnownCluster* const wanted = link.cluster.obstacle_to(*request)) {
      link.queue.pop_front();
      divert(id, *wanted, now);
    } else {
      if (bool* const knows_runs = knows_runs_of(*request)) *knows_runs = !link.needs_old_forms;
      if (!link.send(id, *request, packet, now)) break;
      link.queue.pop_front();
      if (request->attempts > 0) ++counters_.retries;
      resends_.note_sent(*request, now);
      if (request->is_poll()) link.park(requests_, id, now);
      ++count;
    }
  }
  counters_.requests_sent += count;
  if (count > 0) ++counters_.packets_sent;
}

// Handles a request that may not go to its node. It waits until the node has named its cluster, or
// gets a session of that cluster, or goes to another node.
void Dispatcher::divert(std::uint64_t id, const KnownCluster& wanted, Clock::time_point now) {
  Request& request = requests_.at(id);
  const std::size_t endpoint = request.endpoint;
  Link& link = links_[endpoint];
  if (link.cluster.hold(id, wanted, now)) {
    request.answers.asked.set(endpoint);
    return;
  }
  if (!link.other_cluster.empty() && !request.only_endpoint) return dispatch(id, now);
  auto* const write = std::get_if<Write>(&request.body);
  const bool is_tied = request.tie && request.tie->cluster;
  // A write moves only once, for nodes of both clusters may answer.
  if (write != nullptr && !is_tied && !request.is_unknown() && !is_closing_ &&
      !std::exchange(write->has_moved, true)) {
    request.next_endpoint = endpoint;
    choice_.prefer(endpoint);
    session_.leave_session(*write);
    return need_session(id, now);
  }
  request.unable.set(endpoint);
  request.is_cluster_replaced = true;
  request.inability = replaced_cluster_error(link);
  dispatch(id, now);
}

// --- Replies

void Dispatcher::received(std::size_t endpoint, const SharedBytes& frame, Clock::time_point now) {
  auto packet = wire::decode_replies(frame);
  if (!packet) {
    ++counters_.malformed_replies;
    return;
  }
  heard_from(endpoint, packet->cluster);
  links_[endpoint].node = packet->node;
  if (options_.cluster && packet->cluster != *options_.cluster) {
    for (const auto& reply : packet->replies) {
      const std::string message = describe_other_cluster(options_, links_[endpoint], reply);
      found_other_cluster(endpoint, wire::id_of(reply), message, now);
    }
    return;
  }
  for (auto& reply : packet->replies) replied(endpoint, std::move(reply), now);
  carry_out(choice_.tick_move(now), now);
}

void Dispatcher::replied(std::size_t endpoint, wire::ClientReply reply, Clock::time_point now) {
  Link& link = links_[endpoint];
  const std::uint64_t id = wire::id_of(reply);
  if (link.transfer.take_reply(id, now)) return;
  auto* const value = std::get_if<wire::ValueReply>(&reply);
  if (value != nullptr && take_own_reply(endpoint, *value, now)) return;
  link.backlog.last_reply = now;
  if (link.polls.take_page(reply, now)) link.unpark_all(requests_, now);
  link.unpark(requests_, id);

  Request* const request = requests_.find(id);
  if (request == nullptr) return;  // The request was answered before, or its deadline has passed.
  // One node must not answer in the name of another.
  if (request->only_endpoint.value_or(endpoint) != endpoint) return;
  request->answers.endpoint = endpoint;
  resends_.note_answer(*request, endpoint, now);
  const bool has_succeeded = value == nullptr || value->code == ErrorCode::ok;
  if (has_succeeded && id == session_.opening_id()) session_.tie_to(link.cluster.tie_session(now));
  if (has_succeeded && request->tie) link.cluster.tie(*request->tie, now);
  if (value != nullptr) return take_value(endpoint, id, std::move(*value), now);
  note_result(*request, endpoint, now);
  finish(id, std::move(reply), now);
}

bool Dispatcher::take_own_reply(std::size_t endpoint, const wire::ValueReply& reply,
                                Clock::time_point now) {
  Link& link = links_[endpoint];
  if (ClusterCheck::is_question(reply.id)) {
    take_cluster(endpoint, reply, now);
  } else if (WatchPolls::is_pulse(reply.id)) {
    if (link.polls.take_pulse(reply.code, now)) link.unpark_all(requests_, now);
  } else if (choice_.is_question(reply.id)) {
    carry_out(choice_.take_answer(reply, now), now);
  } else {
    return false;
  }
  return true;
}

void Dispatcher::take_cluster(std::size_t endpoint, const wire::ValueReply& reply,
                              Clock::time_point now) {
  Link& link = links_[endpoint];
  const ClusterCheck::Answer answer = link.cluster.take_answer(reply);
  link.requeue(answer.released);
  if (!answer.is_failure) return;
  // What the node says to the question, it would have said to the requests that wait for it.
  for (const std::uint64_t id : answer.released) {
    Request* const request = requests_.find(id);
    if (request == nullptr || !is_queued_at(*request, endpoint)) continue;
    if (link.cluster.obstacle_to(*request) == nullptr) continue;
    request->answers.answered.set(endpoint);
    request->answers.last = Error{reply.code, reply.message + " (" + link.address + ")"};
    if (is_refusal(reply.code) || reply.code == ErrorCode::timeout) {
      refused(id, reply.code, now);
    } else {
      fail(id, {reply.code, reply.message}, now);
    }
  }
}

void Dispatcher::take_value(std::size_t endpoint, std::uint64_t id, wire::ValueReply reply,
                            Clock::time_point now) {
  using Kind = ReplyMeaning::Kind;
  Request& request = requests_.at(id);
  ReplyMeaning meaning = interpret_reply(reply, request, endpoint, links_[endpoint]);
  switch (meaning.kind) {
    case Kind::outdated:
      return;
    case Kind::result:
      note_result(request, endpoint, now);
      session_.note_result(request, reply.code);
      carry_out(choice_.note_result(request, endpoint, now), now);
      return finish(id, std::move(reply), now);
    case Kind::end:
      return finish(id, std::move(reply), now, std::move(meaning.cause));
    case Kind::failure:
      return fail(id, std::move(meaning.error), now);
    case Kind::refusal:
      return refused(id, reply.code, now);
    case Kind::other_form:
      links_[endpoint].needs_old_forms = reply.reason == Reason::node_too_old;
      request.next_endpoint = endpoint;
      [[fallthrough]];
    case Kind::inability:
      end_attempt(request);
      return dispatch(id, now);
    case Kind::expired_session:
      if (auto error = session_.take_expiry(request)) return fail(id, std::move(*error), now);
      end_attempt(request);
      return need_session(id, now);
  }
}

// If the node has given the result in place of another, the client may leave that other node.
void Dispatcher::note_result(const Request& request, std::size_t endpoint, Clock::time_point now) {
  const Resends::Blame blame = resends_.note_result(request, endpoint, links_, now);
  if (blame == Resends::Blame::none) return;
  const std::size_t failed = *request.silent_endpoint;
  links_[failed].avoid(now);
  if (blame == Resends::Blame::suspect) links_[failed].suspect(now);
  choice_.leave(failed, now);
}

void Dispatcher::found_other_cluster(std::size_t endpoint, std::uint64_t id,
                                     const std::string& message, Clock::time_point now) {
  Link& link = links_[endpoint];
  link.backlog.last_reply = now;
  link.other_cluster = message;
  choice_.leave(endpoint, now);
  link.requeue(link.cluster.release());
  link.unpark(requests_, id);
  Request* const request = requests_.find(id);
  if (request == nullptr) return;
  if (request->unanswered > 0) --request->unanswered;
  request->answers.answered.set(endpoint);
  request->answers.last = Error{ErrorCode::bad_request, message};
  if (!is_sent_to(*request, endpoint)) return;
  if (request->only_endpoint) return fail(id, {ErrorCode::bad_request, message}, now);
  request->next_endpoint = links_.after(endpoint);
  end_attempt(*request);
  dispatch(id, now);
}

// --- Further attempts

void Dispatcher::refused(std::uint64_t id, ErrorCode code, Clock::time_point now) {
  Request& request = requests_.at(id);
  const std::size_t endpoint = request.endpoint;
  const bool is_unfit = code == ErrorCode::shutting_down || code == ErrorCode::repairing;
  if (request.only_endpoint && is_unfit)
    return fail(id, explain_failure(code, request, answers_to(request), links_), now);
  ++request.refusals;
  // Every node forwards to the leader, so an overloaded cluster is no faster at another one. But a
  // node that stays overloaded may be the only one, because it cannot pass its requests on.
  const bool is_overloaded = code == ErrorCode::overloaded;
  const bool has_lasted = is_overloaded && request.backoffs >= kBackoffsAtOverloadedNode;
  if (has_lasted) request.silent_endpoint = endpoint;
  request.next_endpoint = is_overloaded && !has_lasted ? endpoint : links_.after(endpoint);
  if (is_refusal(code) && !is_overloaded) choice_.leave(endpoint, now);
  if (!is_overloaded && !request.only_endpoint) note_trouble(now);
  end_attempt(request);
  const bool asked_all = request.only_endpoint || request.refusals >= links_.size();
  if (asked_all || is_overloaded || code == ErrorCode::timeout) {
    Resends::back_off(request, prng_, now);
  } else {
    dispatch(id, now);
  }
}

void Dispatcher::try_next_node(std::uint64_t id, Clock::time_point now) {
  Request& request = requests_.at(id);
  const bool is_down = links_[request.endpoint].is_down();
  // The loss of a node alone is no trouble, or thousands of clients might dial it again at once.
  if (!request.only_endpoint && !is_down) note_trouble(now);
  request.next_endpoint = links_.after(request.endpoint);
  if (request.inability && !request.is_write()) {
    // A slow node may have what another has pruned. But a replaced cluster does not come back.
    if (request.is_cluster_replaced) request.unable.set(request.endpoint);
    if (request.phase == Phase::queued && is_down) request.redialled.set(request.endpoint);
  }
  if (request.phase == Phase::sent) request.silent_endpoint = request.endpoint;
  end_attempt(request);
  dispatch(id, now);
}

// Stops waiting for the node. If its reply still comes, it counts as one to an earlier attempt.
void Dispatcher::end_attempt(Request& request) {
  if (request.phase != Phase::sent) return;
  links_[request.endpoint].give_up(request);
  request.phase = Phase::backing_off;
}

// --- Nodes

void Dispatcher::dialled(std::size_t endpoint, const net::DialEvent& event, Clock::time_point now) {
  const bool is_up = event.kind == net::DialEvent::Kind::up;
  if (is_up || event.is_progress) counters_.set_up_at = now;
  if (is_up) return connected(endpoint, now);
  if (event.is_progress) return wait_for_handshake(endpoint, now);
  links_[endpoint].note_obstacle(event);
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
  carry_out(choice_.connecting(endpoint, now), now);
  links_[endpoint].connected(now);
  for (auto& [id, request] : requests_) {
    if (request.phase == Phase::backing_off && request.backoffs == 0) request.resume_at = now;
  }
  // Polls have returned to a node that failed its check if no other one was connected.
  for (Link& link : links_) {
    if (link.is_suspect(now)) link.polls.leave_node();
  }
}

void Dispatcher::disconnected(std::size_t endpoint, Clock::time_point now) {
  Link& link = links_[endpoint];
  carry_out(choice_.disconnecting(endpoint), now);
  link.disconnected();
  carry_out(choice_.disconnected(endpoint, now), now);
  link.unpark_all(requests_);
  const auto is_here = [endpoint](const Request& request) {
    return is_sent_to(request, endpoint) || is_queued_at(request, endpoint);
  };
  // Retry in the order of the calls, so that pipelined writes arrive in that order too.
  for (const std::uint64_t id : requests_.ids_where(is_here)) {
    const Request* const request = requests_.find(id);
    if (request == nullptr) continue;
    if (request->phase == Phase::sent && (request->only_endpoint || request->is_admin())) {
      const std::string message = "the connection to " + link.address + " broke before the answer";
      fail(id, {ErrorCode::timeout, message}, now);
    } else if (request->only_endpoint && link.obstacle() &&
               request->since <= link.obstacle()->began) {
      // Only a try that began after the call shows that its node cannot be reached.
      const ErrorCode code = link.is_key_refused() ? ErrorCode::unauthorized : ErrorCode::io;
      fail(id, explain_failure(code, *request, answers_to(*request), links_), now);
    } else {
      try_next_node(id, now);
    }
  }
}

bool Dispatcher::take_hang_up_wish(std::size_t endpoint) {
  if (!choice_.take_spare(endpoint)) return false;
  links_[endpoint].hang_up();
  return true;
}

bool Dispatcher::needs_more_nodes(Clock::time_point now) const {
  const std::size_t down = links_.count_down();
  // If a majority is left, a node that returns seldom serves more. note_trouble() covers that case.
  if (2 * down < links_.size()) return false;
  return down == links_.size() || (links_.is_troubled(now) && (!idle() || has_polls()));
}

void Dispatcher::measured(std::size_t endpoint, const net::TcpState& tcp, Clock::time_point now) {
  Link& link = links_[endpoint];
  if (link.transfer.measured(tcp, now)) link.polls.note_bytes();
}

void Dispatcher::note_trouble(Clock::time_point now) {
  choice_.cancel_move(now);
  links_.note_trouble(prng_, now);
}

void Dispatcher::suspect(std::size_t endpoint, Clock::time_point now) {
  links_[endpoint].suspect(now);
  choice_.leave(endpoint, now);
}

void Dispatcher::carry_out(const NodeChoice::Decision& decision, Clock::time_point now) {
  if (const auto* const reach = std::get_if<NodeChoice::Reach>(&decision)) {
    links_[reach->endpoint].redial_if_down();
    if (reach->needs_cluster) links_[reach->endpoint].cluster.ask_for_instance(now);
  } else if (std::holds_alternative<NodeChoice::Drain>(decision)) {
    for (const auto& [id, request] : requests_) {
      if (request.phase == Phase::queued) choice_.limit_drain(request, now);
    }
  } else if (const auto* const change = std::get_if<NodeChoice::HandOver>(&decision)) {
    links_.hand_over(change->from, change->to, requests_);
    if (change->is_move) ++counters_.moves;
  }
}

// --- Time

void Dispatcher::tick(Clock::time_point now) {
  ticked_at_ = now;
  carry_out(choice_.tick_race(now), now);
  carry_out(choice_.tick_move(now), now);
  carry_out(choice_.tick_survey(now), now);
  for (std::size_t endpoint = 0; endpoint < links_.size(); ++endpoint) tick_polls(endpoint, now);
  for (Link& link : links_) link.requeue(link.cluster.tick(requests_, now));
  tick_requests(now);
  if (session_.tick(requests_)) open_session(now);
  release_writes(now);
}

void Dispatcher::tick_polls(std::size_t endpoint, Clock::time_point now) {
  Link& link = links_[endpoint];
  if (link.polls.take_failure()) {
    suspect(endpoint, now);
    link.avoid(now);
    for (const std::uint64_t id : link.unpark_all(requests_)) {
      if (requests_.contains(id)) try_next_node(id, now);
    }
  }
  if (std::optional<Request> check = link.polls.tick(endpoint, now)) {
    link.unpark_all(requests_, now);  // tick_requests() then ends these overdue polls.
    submit(std::move(*check), now);
  }
}

void Dispatcher::tick_requests(Clock::time_point now) {
  std::vector<std::uint64_t> expired, slow, ready;
  for (auto& [id, request] : requests_) {
    Link& link = links_[request.endpoint];
    resends_.advance(request);
    if (now >= request.deadline) {
      expired.push_back(id);
    } else if (request.phase == Phase::backing_off) {
      if (now >= request.resume_at) ready.push_back(id);
    } else if (resends_.takes_too_long(request, link, now)) {
      slow.push_back(id);
    } else {
      link.transfer.probe_if_silent(request, link.backlog, ids_, now);
    }
  }
  resends_.end_tick();
  // Keep the order of the calls. A write that waits for its session then ends before the request
  // that opens the session, and its error can quote the answers to that request.
  std::sort(expired.begin(), expired.end());
  std::sort(slow.begin(), slow.end());
  std::sort(ready.begin(), ready.end());
  for (const std::uint64_t id : expired) {
    const Request* const request = requests_.find(id);
    if (request == nullptr) continue;
    fail(id, explain_expiry(*request, answers_to(*request), links_, options_.attempt_timeout), now);
  }
  for (const std::uint64_t id : slow) {
    const Request* const request = requests_.find(id);
    if (request == nullptr) continue;
    const Link& link = links_[request->endpoint];
    if (!resends_.may_copy(*request, link, now)) continue;
    if (!link.is_up() || link.cluster.holds(id)) suspect(request->endpoint, now);
    try_next_node(id, now);
  }
  for (const std::uint64_t id : ready) {
    if (requests_.contains(id)) dispatch(id, now);
  }
}

// A process can have thousands of clients, which all wait when a node stalls. If waiting took much
// processor time, they would read their answers late, and so keep each other waiting.
Clock::time_point Dispatcher::next_tick() const {
  const Clock::time_point soon = ticked_at_ + kTickInterval;
  if (requests_.size() > kRequestsToLookAt) return soon;
  Clock::time_point due = choice_.next_tick();
  for (const auto& [id, request] : requests_) {
    due = std::min(due, request.deadline);
    if (request.phase != Phase::needs_session) {
      due = std::min(due, Resends::next_tick_for(request, ticked_at_));
    } else if (!session_.is_opening()) {
      return soon;
    }
  }
  for (const Link& link : links_) due = std::min(due, link.polls.next_tick());
  return std::max(due, soon);
}

// --- Ends

// Ends a request without a result.
void Dispatcher::fail(std::uint64_t id, Error error, Clock::time_point now) {
  const Request& request = requests_.at(id);
  if (error.message.empty()) error.message = to_string(error.code);
  std::string cause;
  // The writes that wait for a session get the message of its request, and add their own outcome.
  if (id != session_.opening_id()) cause = add_outcome(error, request);
  auto reply = wire::ValueReply::of(error);
  reply.leader = answers_to(request).leader;
  finish(id, std::move(reply), now, std::move(cause));
}

void Dispatcher::finish(std::uint64_t id, wire::ClientReply reply, Clock::time_point now,
                        std::string cause) {
  const RequestTable::Entry entry = requests_.extract(id);
  invariant(!entry.empty(), "a request ends once");
  Request& request = entry.mapped();
  end_attempt(request);
  session_.settle(request);
  if (id == session_.opening_id()) {
    end_opening(std::move(request.answers), reply, now);
  } else {
    const auto* value = std::get_if<wire::ValueReply>(&reply);
    const bool is_unknown =
        value != nullptr && value->code == ErrorCode::timeout && request.is_unknown();
    request.done({std::move(reply), is_unknown, request.answers.endpoint, std::move(cause)});
  }
  release_writes(now);
}

void Dispatcher::end_opening(Answers answers, const wire::ClientReply& reply,
                             Clock::time_point now) {
  if (const auto denial = session_.end_opening(std::move(answers), reply)) {
    for (const std::uint64_t id : denial->writes) {
      if (requests_.contains(id)) fail(id, denial->error, now);
    }
  } else if (session_.is_open()) {
    ++counters_.sessions_opened;
    counters_.set_up_at = now;
  }
}

void Dispatcher::close(Clock::time_point now, const std::vector<LeaseId>& leases) {
  is_closing_ = true;
  choice_.close(now);
  session_.close();
  for (Link& link : links_) link.unpark_all(requests_);
  for (const std::uint64_t id : requests_.ids_where([](const Request&) { return true; })) {
    if (requests_.contains(id)) fail(id, {ErrorCode::shutting_down, "the client was closed"}, now);
  }
  if (!session_.has_room(now)) return;
  const auto send = [&](const kv::Operation& operation) {
    Request request;
    request.body = Write(operation);
    request.deadline = now + kCloseSessionTimeout;
    request.done = [](const Ended&) {};
    submit(std::move(request), now);
  };
  for (const LeaseId lease : leases) send(kv::RevokeLease(lease));
  send(kv::CloseSession{});
}

void Dispatcher::check_invariants() const {
  for (const auto& [id, request] : requests_)
    invariant(request.unanswered <= request.attempts, "only an attempt can lack an answer");
  links_.check_invariants(requests_);
  choice_.check_invariants();
  invariant(session_.is_opening() == requests_.contains(session_.opening_id()),
            "a session is opening exactly while its request is under way");
}

}  // namespace paxledger::client
