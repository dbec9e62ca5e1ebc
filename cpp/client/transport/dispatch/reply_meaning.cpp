#include "client/transport/dispatch/reply_meaning.hpp"

#include <algorithm>
#include <utility>

#include "client/transport/dispatch/errors.hpp"

namespace paxledger::client {
namespace {

// What a node said instead of a result, e.g. "no quorum: hears nobody".
std::string text_of(const wire::ValueReply& reply) {
  // The reply's message would be about the command, which may be one that opens a session.
  if (reply.code == ErrorCode::timeout) return "no result in time";
  std::string word(to_string(reply.code));
  if (reply.message.empty()) return word;
  return reply.message.starts_with(word) ? reply.message : word + ": " + reply.message;
}

// Nodes of release 0.6.0 say only in a sentence that they lack a kind of request or command. A
// refusal of the state machine has a value, and its message may quote any words.
bool says_kind_is_unknown(const wire::ValueReply& reply) {
  if (reply.code != ErrorCode::bad_request || reply.reason != Reason::none) return false;
  const auto has = [&reply](std::string_view phrase) {
    return reply.message.find(phrase) != std::string::npos;
  };
  return reply.value.empty() && (has("a known kind of request") || has("command: unknown kind"));
}

// Returns whether another node may have the answer if one says `pruned`.
bool reads_the_past(const Request& request) {
  const Body& body = request.body;
  if (std::holds_alternative<wire::ChainRequest>(body)) return !request.only_endpoint;
  return std::holds_alternative<wire::ViewRequest>(body) ||
         std::holds_alternative<wire::HistoryRequest>(body) ||
         std::holds_alternative<wire::WatchRequest>(body) ||
         std::holds_alternative<wire::MessagesRequest>(body) ||
         std::holds_alternative<wire::LeasesRequest>(body) ||
         std::holds_alternative<wire::DiffRequest>(body);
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

// Whether the node has pruned what the request needs, or is what is left of a replaced cluster.
bool lacks_history(const wire::ValueReply& reply, const Request& request) {
  const bool is_left_over = request.is_cluster_replaced && reply.code == ErrorCode::no_quorum;
  return reads_the_past(request) && (reply.code == ErrorCode::pruned || is_left_over);
}

// A node of 0.6.0 lacks the new form. A newer one takes the old form for that of an old client.
bool needs_other_form(const wire::ValueReply& reply, Request& request) {
  const bool* const knows_runs = knows_runs_of(request);
  return knows_runs != nullptr &&
         reply.reason == (*knows_runs ? Reason::node_too_old : Reason::client_too_old);
}

bool is_inability(const wire::ValueReply& reply, const Request& request) {
  return reply.reason == Reason::node_too_old || lacks_history(reply, request);
}

ReplyMeaning interpret_inability(const wire::ValueReply& reply, Request& request,
                                 std::size_t endpoint, const Link& link) {
  using Kind = ReplyMeaning::Kind;
  if (request.unanswered > 0) --request.unanswered;
  request.unable.set(endpoint);
  request.may_answer_later.reset(endpoint);
  if (reply.code == ErrorCode::pruned) {
    // The history of the cluster begins with that of the node which keeps the most.
    const bool names_start = std::holds_alternative<wire::DiffRequest>(request.body);
    std::uint64_t start = names_start ? reply.revision.value() : 0;
    if (request.inability) start = std::min(start, request.inability->history_start);
    request.inability = {reply.code, reply.message, reply.reason, start};
  }
  if (!request.inability) request.inability = too_old_error(link);
  return {is_sent_to(request, endpoint) ? Kind::inability : Kind::outdated};
}

// Interprets every other code than `ok`, from a node that is able to serve the request.
ReplyMeaning interpret_error(wire::ValueReply& reply, Request& request, std::size_t endpoint,
                             const Link& link) {
  using Kind = ReplyMeaning::Kind;
  const ErrorCode code = reply.code;
  if (request.is_write() && code == ErrorCode::pruned) {
    request.is_result_lost = true;
    return {Kind::failure, {ErrorCode::timeout, reply.message, Reason::results_lost}};
  }
  // A refusal of the state machine has a value. That is the result of all its copies.
  if (request.is_write() && !reply.value.empty()) {
    ReplyMeaning meaning{.kind = Kind::end, .cause = reply.message};
    reply.message += "; nothing was written";
    return meaning;
  }
  const bool is_newest = is_sent_to(request, endpoint);
  const bool is_denied = code == ErrorCode::unauthorized || code == ErrorCode::too_large;
  const bool had_no_effect = is_refusal(code) || is_denied || code == ErrorCode::session_expired;
  if (had_no_effect && request.unanswered > 0) --request.unanswered;
  if (is_refusal(code) || code == ErrorCode::timeout)
    note_failed_attempt(request, endpoint, {code, text_of(reply) + " (" + link.address + ")"});

  if (code == ErrorCode::session_expired) {
    // A write that waits for a session has heard this from another node before.
    if (request.phase == Phase::needs_session) return {Kind::outdated};
    return {is_newest || !request.may_have_effect() ? Kind::expired_session : Kind::outdated};
  }
  if (is_refusal(code)) return {is_newest ? Kind::refusal : Kind::outdated};
  if (code == ErrorCode::timeout) {
    request.is_result_lost = true;
    if (request.only_endpoint || request.is_admin()) return {Kind::end};
    return {is_newest ? Kind::refusal : Kind::outdated};
  }
  // A denial is final, but another copy may have been applied.
  if (is_denied && request.is_unknown()) return {Kind::failure, {code, text_of(reply)}};
  return {Kind::result};
}

}  // namespace

bool* knows_runs_of(Request& request) {
  if (auto* const watch = std::get_if<wire::WatchRequest>(&request.body)) return &watch->knows_runs;
  auto* const prove = std::get_if<wire::ProveRequest>(&request.body);
  return prove == nullptr ? nullptr : &prove->knows_runs;
}

ReplyMeaning interpret_reply(wire::ValueReply& reply, Request& request, std::size_t endpoint,
                             const Link& link) {
  request.answers.answered.set(endpoint);
  request.answers.leader = reply.leader;
  if (reply.code == ErrorCode::ok) return {ReplyMeaning::Kind::result};
  if (says_kind_is_unknown(reply)) reply.reason = Reason::node_too_old;
  if (needs_other_form(reply, request)) {
    using Kind = ReplyMeaning::Kind;
    if (request.unanswered > 0) --request.unanswered;
    return {is_sent_to(request, endpoint) ? Kind::other_form : Kind::outdated};
  }
  if (is_inability(reply, request)) return interpret_inability(reply, request, endpoint, link);
  return interpret_error(reply, request, endpoint, link);
}

}  // namespace paxledger::client
