// What the reply of a node means for its request.
//
// Several attempts of one request may be under way, and their replies come in any order. There are
// three kinds. A result ends the request, whichever attempt it answers. A refusal proves only that
// this one attempt had no effect. A timeout proves nothing, so the outcome stays unknown until a
// result comes. Only the reply to the newest attempt causes another attempt.
#include <algorithm>
#include <utility>
#include <vector>

#include "client/compat/old_reasons.hpp"
#include "client/transport/dispatcher.hpp"

namespace paxledger::client {
namespace {

// These take about a second together.
constexpr std::uint32_t kBackoffsAtOverloadedNode = 6;

// What a node said instead of a result, e.g. "no quorum: hears nobody".
std::string text_of(const wire::ValueReply& reply) {
  // Its own message would be about the command, which may be one that opens a session.
  if (reply.code == ErrorCode::timeout) return "no result in time";
  std::string word(to_string(reply.code));
  if (reply.message.empty()) return word;
  return reply.message.starts_with(word) ? reply.message : word + ": " + reply.message;
}

// Returns the cluster version that introduced this kind of request.
Version version_for(const Request& request) {
  if (std::holds_alternative<wire::DiffRequest>(request.body)) return Version(3);
  const auto* const leases = std::get_if<wire::LeasesRequest>(&request.body);
  if (leases != nullptr && !leases->query.keys_from.empty()) return Version(4);
  if (!request.is_write()) return Version(2);
  const auto command = kv::parse_command(std::get<Write>(request.body).bytes.view());
  return command ? kv::need_of(*command).version : Version(2);
}

// Returns whether another node may have the answer if one says `pruned`.
bool reads_the_past(const Request& request) {
  return request.needs_release_0_2() ||
         (std::holds_alternative<wire::ChainRequest>(request.body) && !request.only_endpoint);
}

// Remembers a refusal or a timeout, for the error of a request that gets no result.
void note_failed_attempt(Request& request, std::size_t endpoint, Error error) {
  const ErrorCode code = error.code;
  const bool is_delay =
      code == ErrorCode::repairing || code == ErrorCode::overloaded || code == ErrorCode::timeout;
  if (is_delay && reads_the_past(request)) request.may_answer_later.set(endpoint);
  // The last attempt of a read has hardly any time, so its failure must not hide the real reason.
  const bool is_hurried = request.deadline - request.since < request.attempt_timeout;
  std::optional<Error>& last = request.answers.last;
  const bool is_repairing = last && last->code == ErrorCode::repairing;
  if (is_repairing && is_hurried && !request.is_write()) return;
  last = std::move(error);
}

}  // namespace

void Dispatcher::received(std::size_t endpoint, const SharedBytes& frame, Clock::time_point now) {
  auto packet = wire::decode_replies(frame);
  if (!packet) {
    ++counters_.malformed_replies;
    return;
  }
  heard_from(endpoint, packet->cluster);
  links_[endpoint].node = packet->node;
  if (options_.cluster && packet->cluster != *options_.cluster) {
    return refused_by_other_cluster(endpoint, *packet, now);
  }
  for (auto& reply : packet->replies) replied(endpoint, std::move(reply), now);
  tend_move(now);
}

void Dispatcher::replied(std::size_t endpoint, wire::ClientReply reply, Clock::time_point now) {
  Link& link = links_[endpoint];
  const std::uint64_t id = wire::id_of(reply);
  link.tcp.reset();
  if (id != 0 && id == link.probe_id) {
    link.probe_id = 0;
    link.last_probe_reply = now;
    return;
  }
  auto* const value = std::get_if<wire::ValueReply>(&reply);
  if (value != nullptr && take_cluster(endpoint, *value, now)) return;
  if (value != nullptr && take_pulse(endpoint, *value, now)) return;
  if (value != nullptr && move_ && !move_->is_draining && id == move_->question)
    return take_leader(*value, now);
  link.last_reply = now;
  if (const auto* changes = std::get_if<wire::ChangesReply>(&reply))
    postpone_check(endpoint, *changes, now);
  if (!link.polls.empty()) unpark(endpoint, id);
  const auto found = requests_.find(id);
  if (found == requests_.end()) return;  // it was answered before, or its deadline passed
  // One node must not answer in the name of another.
  if (found->second.only_endpoint.value_or(endpoint) != endpoint) return;
  found->second.answers.endpoint = endpoint;
  note_answer(found->second, endpoint, now);
  if (value == nullptr || value->code == ErrorCode::ok)
    note_cluster(found->second, id == opening_, now);
  if (value != nullptr) {
    on_value(endpoint, id, std::move(*value), now);
  } else {
    note_result(found->second, endpoint, now);
    finish(id, std::move(reply), now);
  }
}

void Dispatcher::on_value(std::size_t endpoint, std::uint64_t id, wire::ValueReply reply,
                          Clock::time_point now) {
  Request& request = requests_.at(id);
  request.answers.answered.set(endpoint);
  request.answers.leader = reply.leader;
  // A result ends the request, also if it answers an earlier attempt. Everything else is only about
  // the attempt that it answers.
  const bool is_current = request.phase == Phase::sent && request.endpoint == endpoint;
  if (reply.code != ErrorCode::ok) add_old_reason(reply, request.is_write());
  if (reply.code != ErrorCode::ok && pass_on(endpoint, id, reply, now)) return;
  if (request.is_write() && reply.code == ErrorCode::pruned) {
    request.is_result_lost = true;
    return fail(id, {ErrorCode::timeout, reply.message, Reason::results_lost}, now);
  }
  // A refusal of the state machine has a value. That is the result of all its copies.
  if (request.is_write() && reply.code != ErrorCode::ok && !reply.value.empty()) {
    std::string cause = reply.message;
    reply.message += "; nothing was written";
    return finish(id, std::move(reply), now, std::move(cause));
  }
  const bool is_refused = is_refusal(reply.code);
  // A denial is final, but another copy may have been applied.
  const bool is_denied =
      reply.code == ErrorCode::unauthorized || reply.code == ErrorCode::too_large;
  if (is_refused || is_denied || reply.code == ErrorCode::session_expired) {
    if (request.unanswered > 0) --request.unanswered;
  }
  if (is_refused || reply.code == ErrorCode::timeout) {
    note_failed_attempt(request, endpoint,
                        {reply.code, text_of(reply) + " (" + options_.endpoints[endpoint] + ")"});
  }
  if (reply.code == ErrorCode::session_expired) {
    if (request.phase == Phase::needs_session) return;  // Another node has said so before.
    if (is_current || !request.may_have_effect()) session_expired(id, now);
  } else if (is_refused) {
    if (is_current) refused(id, reply.code, now);
  } else if (reply.code == ErrorCode::timeout) {
    request.is_result_lost = true;
    if (request.only_endpoint || request.is_admin()) {
      finish(id, std::move(reply), now);
    } else if (is_current) {
      refused(id, reply.code, now);
    }
  } else if (is_denied && request.is_unknown()) {
    fail(id, {reply.code, text_of(reply)}, now);
  } else {
    note_result(request, endpoint, now);
    session_was_used(request, reply.code);
    count_demand(request, endpoint, now);
    finish(id, std::move(reply), now);
  }
}

Error Dispatcher::too_old(std::size_t endpoint, Version needed) const {
  // Release 0.N has brought cluster version N.
  return {ErrorCode::bad_request,
          "this request needs Paxledger 0." + std::to_string(needed.value()) +
              " or later; upgrade the node at " + options_.endpoints[endpoint],
          Reason::node_too_old};
}

bool Dispatcher::pass_on(std::size_t endpoint, std::uint64_t id, const wire::ValueReply& reply,
                         Clock::time_point now) {
  Request& request = requests_.at(id);
  const bool is_old = reply.reason == Reason::node_too_old;
  const bool is_left_over = request.is_cluster_replaced && reply.code == ErrorCode::no_quorum;
  const bool lacks_it =
      reads_the_past(request) && (reply.code == ErrorCode::pruned || is_left_over);
  if (!is_old && !lacks_it) return false;
  // Its caller has another way, which needs no node that may be down.
  if (std::holds_alternative<wire::TopicsRequest>(request.body)) return false;
  if (request.unanswered > 0) --request.unanswered;
  const Version needed = version_for(request);
  if (is_old && needed == Version(2)) links_[endpoint].is_old = true;
  // An old node gets a request for blocks again, without their outcomes.
  if (lacks_it || !std::holds_alternative<wire::ChainRequest>(request.body)) {
    request.unable.set(endpoint);
    request.may_answer_later.reset(endpoint);
    if (reply.code == ErrorCode::pruned) {
      request.inability = {reply.code, reply.message, reply.reason};
    }
    if (!request.inability) request.inability = too_old(endpoint, needed);
  }
  if (request.phase == Phase::sent && request.endpoint == endpoint) {
    end_attempt(request);
    dispatch(id, now);
  }
  return true;
}

// One node that hangs or is cut off must not keep a watch from ever learning that its changes are
// gone. So a minority counts as down once it has had the time of a busy node.
bool Dispatcher::is_given_up_at_deadline(const Request& request) const {
  if (request.is_write() || request.may_answer_later.any()) return false;
  return 2 * request.unable.count() > links_.size() &&
         request.deadline - request.first_sent > kBusyNodeFactor * options_.attempt_timeout;
}

void Dispatcher::fail_as_unable(std::uint64_t id, Error error, Clock::time_point now) {
  const Request& request = requests_.at(id);
  if (error.code == ErrorCode::pruned && !request.is_cluster_replaced)
    error = with_troubles(request, std::move(error));
  fail(id, std::move(error), now);
}

void Dispatcher::refused(std::uint64_t id, ErrorCode code, Clock::time_point now) {
  Request& request = requests_.at(id);
  const bool is_unfit = code == ErrorCode::shutting_down || code == ErrorCode::repairing;
  if (request.only_endpoint && is_unfit) {
    fail(id, explain(request, code), now);
    return;
  }
  ++request.refusals;
  // Every node forwards to the leader, so an overloaded cluster is no faster at another one. But a
  // node that stays overloaded may be the only one, because it cannot pass its requests on.
  const bool is_overloaded = code == ErrorCode::overloaded;
  const bool has_lasted = is_overloaded && request.backoffs >= kBackoffsAtOverloadedNode;
  if (has_lasted) request.silent_endpoint = request.endpoint;
  request.next_endpoint = is_overloaded && !has_lasted ? request.endpoint : after(request.endpoint);
  if (is_refusal(code) && !is_overloaded) prefer_another(request.endpoint, now);
  if (!is_overloaded && !request.only_endpoint) note_trouble(now);
  end_attempt(request);
  const bool asked_all = request.only_endpoint || request.refusals >= links_.size();
  if (asked_all || is_overloaded || code == ErrorCode::timeout) {
    back_off(request, now);
  } else {
    dispatch(id, now);
  }
}

void Dispatcher::refused_by_other_cluster(std::size_t endpoint, const wire::ReplyPacket& packet,
                                          Clock::time_point now) {
  const std::string& name = options_.cluster_name;
  const std::string meant = name.empty() ? "the one that was meant" : "\"" + name + "\"";
  for (const auto& reply : packet.replies) {
    const auto* value = std::get_if<wire::ValueReply>(&reply);
    std::string message = options_.endpoints[endpoint] + " is node " +
                          std::to_string(packet.node.value()) + " of another cluster than " + meant;
    if (value != nullptr && !value->message.empty()) message += ": " + value->message;
    message += options_.secret_key.empty()
                   ? ". Check the address, or use the cluster.yaml of that cluster"
                   : ". After a restore, keep the line `secret:` of the credentials, and replace "
                     "the rest with the contents of the new data/nodes.yaml";
    found_other_cluster(endpoint, wire::id_of(reply), message, now);
  }
}

void Dispatcher::found_other_cluster(std::size_t endpoint, std::uint64_t id,
                                     const std::string& message, Clock::time_point now) {
  links_[endpoint].last_reply = now;
  links_[endpoint].other_cluster = message;
  prefer_another(endpoint, now);
  end_inquiry(links_[endpoint]);
  unpark(endpoint, id);
  const auto found = requests_.find(id);
  if (found == requests_.end()) return;
  Request& request = found->second;
  if (request.unanswered > 0) --request.unanswered;
  request.answers.answered.set(endpoint);
  request.answers.last = Error{ErrorCode::bad_request, message};
  if (request.phase != Phase::sent || request.endpoint != endpoint) return;
  if (request.only_endpoint) {
    fail(id, {ErrorCode::bad_request, message}, now);
    return;
  }
  request.next_endpoint = after(endpoint);
  end_attempt(request);
  dispatch(id, now);
}

}  // namespace paxledger::client
