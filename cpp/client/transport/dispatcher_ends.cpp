// How requests end. An error says what each node answered, and whether anything was written.
#include <algorithm>
#include <utility>
#include <vector>

#include "client/transport/dispatcher.hpp"

namespace paxledger::client {

// A write that waits for its session was not sent itself; what counts is why no session is open.
const Answers& Dispatcher::answers_to(const Request& request) const {
  if (request.phase != Phase::needs_session) return request.answers;
  const auto opening = requests_.find(opening_);
  return opening == requests_.end() ? session_answers_ : opening->second.answers;
}

Dispatcher::Trouble Dispatcher::trouble_of(const Link& link) const {
  using Kind = net::DialEvent::Kind;
  const bool has_key = !public_key_.empty();
  if (link.refused && !link.is_unreachable()) {
    return {has_key ? "this key is not known to " : "only clients with a key may use ", ""};
  }
  switch (link.obstacle ? link.obstacle->kind : Kind::up) {
    case Kind::resolving:
      return {"cannot resolve the name of ", " in time"};
    case Kind::unresolved:
    case Kind::local_failure:
      return {"cannot connect to ", " (" + link.obstacle->detail + ")", Reason::cannot_connect};
    case Kind::timed_out:
      return {"cannot connect to ", " (timed out)", Reason::cannot_connect};
    case Kind::not_zeromq:
      return {"the answer of ", " is not ZeroMQ (another service, or a proxy without a node)"};
    case Kind::accepted:
    case Kind::handshake_slow:
      return {"no answer from ", " (the handshake is too slow: a paused node, or a slow link)"};
    case Kind::handshake_closed:
      return {"the handshake was broken off by ",
              has_key ? " (a proxy without a node, or the key of the node has changed)"
                      : " (another service, or a proxy without a node)"};
    default:
      if (link.is_unreachable()) return {"cannot connect to ", "", Reason::cannot_connect};
      return {"no answer from ", ""};
  }
}

// Says why a request has no result, e.g. "no quorum: hears nobody (tcp://a:1); no answer from
// tcp://b:1".
Error Dispatcher::explain(const Request& request, ErrorCode code) const {
  const std::optional<Error>& last = answers_to(request).last;
  Error error = with_troubles(request, {code, last ? last->message : ""});
  if (error.message.empty()) error.message = "no node could be asked in time";
  return error;
}

Error Dispatcher::with_troubles(const Request& request, Error error) const {
  const Answers& answers = answers_to(request);
  std::vector<std::pair<Trouble, std::string>> troubles;  // each with its endpoints
  for (const bool unreachable : {false, true}) {
    for (std::size_t endpoint = 0; endpoint < links_.size(); ++endpoint) {
      const Link& link = links_[endpoint];
      if (request.only_endpoint.value_or(endpoint) != endpoint) continue;
      if (link.is_unreachable() != unreachable) continue;
      const bool was_asked = answers.asked[endpoint] || request.only_endpoint || link.obstacle;
      if (!unreachable && (!was_asked || answers.answered[endpoint])) continue;
      const Trouble trouble = trouble_of(link);
      const auto same = std::find_if(troubles.begin(), troubles.end(),
                                     [&](const auto& each) { return each.first == trouble; });
      if (same == troubles.end()) {
        troubles.emplace_back(trouble, options_.endpoints[endpoint]);
      } else {
        same->second += ", " + options_.endpoints[endpoint];
      }
    }
  }
  std::string& text = error.message;
  if (text.empty() && !troubles.empty()) error.reason = troubles.front().first.reason;
  for (const auto& [trouble, endpoints] : troubles) {
    text.append(text.empty() ? "" : "; ").append(trouble.before + endpoints + trouble.after);
  }
  return error;
}

void Dispatcher::expire(std::uint64_t id, Clock::time_point now) {
  const Request& request = requests_.at(id);
  if (request.inability && is_given_up_at_deadline(request))
    return fail_as_unable(id, *request.inability, now);
  const std::optional<Error>& last = answers_to(request).last;
  auto [code, message, reason] = explain(request, ErrorCode::timeout);
  if (last && is_refusal(last->code)) {
    code = last->code;
  } else if (request.only_endpoint ? links_[*request.only_endpoint].refused
                                   : std::all_of(links_.begin(), links_.end(),
                                                 [](const Link& link) { return link.refused; })) {
    code = ErrorCode::unauthorized;
  } else if (request.attempts == 0 && request.only_endpoint && !request.is_write()) {
    code = ErrorCode::io;
  } else if (request.attempts == 0 &&
             std::all_of(links_.begin(), links_.end(),
                         [](const Link& link) { return link.is_unreachable(); })) {
    code = ErrorCode::no_quorum;
  } else if (request.phase == Phase::needs_session) {
    message.insert(0, "timed out while a session was opened; ");
  }
  fail(id, {code, std::move(message), reason}, now);
}

// Ends a request without a result. The message then says whether anything was written.
void Dispatcher::fail(std::uint64_t id, Error error, Clock::time_point now) {
  const Request& request = requests_.at(id);
  auto& [code, message, reason] = error;
  if (message.empty()) message = to_string(code);
  std::string cause;
  if (id == opening_) {
    // The writes that wait for the session get this message, and add their own outcome.
  } else if (request.is_unknown()) {
    if (code != ErrorCode::timeout) reason = Reason::none;
    code = ErrorCode::timeout;
    message = "timeout, outcome unknown: " + message + "; it may or may not have been written";
  } else if (!request.is_admin()) {
    if (request.changes_something()) cause = message;
    message += request.changes_something() ? "; nothing was written" : "; nothing was read";
  }
  auto reply = wire::ValueReply::of(error);
  reply.leader = answers_to(request).leader;
  finish(id, std::move(reply), now, std::move(cause));
}

void Dispatcher::finish(std::uint64_t id, wire::ClientReply reply, Clock::time_point now,
                        std::string cause) {
  auto node = requests_.extract(id);
  invariant(!node.empty(), "a request ends once");
  Request& request = node.mapped();
  end_attempt(request);
  if (const auto* write = std::get_if<Write>(&request.body)) {
    const bool has_sequence = write->sequence != Sequence(0) && is_in_session(*write);
    if (has_sequence) session_.settle(write->sequence);
  }
  if (id == opening_) {
    session_opened(std::move(request.answers), reply, now);
  } else {
    const auto* value = std::get_if<wire::ValueReply>(&reply);
    const bool is_unknown =
        value != nullptr && value->code == ErrorCode::timeout && request.is_unknown();
    request.done({std::move(reply), is_unknown, request.answers.endpoint, std::move(cause)});
  }
  release_waiting(now);
}

void Dispatcher::close(Clock::time_point now, const std::vector<LeaseId>& leases) {
  closing_ = true;
  end_move(now);
  for (std::size_t endpoint = 0; endpoint < links_.size(); ++endpoint) unpark_all(endpoint);
  waiting_.clear();
  std::vector<std::uint64_t> ids;
  ids.reserve(requests_.size());
  for (const auto& [id, request] : requests_) ids.push_back(id);
  std::sort(ids.begin(), ids.end());
  for (const std::uint64_t id : ids) {
    if (requests_.contains(id)) fail(id, {ErrorCode::shutting_down, "the client was closed"}, now);
  }
  if (!session_is_fresh(now) || !session_.has_room()) return;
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

}  // namespace paxledger::client
