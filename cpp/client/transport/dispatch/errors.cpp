#include "client/transport/dispatch/errors.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace paxledger::client {
namespace {

// What a message says before and after the endpoints that have the same trouble.
struct Trouble {
  std::string before;
  std::string after;
  Reason reason = Reason::none;
  bool operator==(const Trouble&) const = default;
};

Trouble trouble_of(const Link& link, bool has_key) {
  using Kind = net::DialEvent::Kind;
  if (link.obstacle() && link.obstacle()->kind == Kind::user_refused) {
    return {"refused by ", " (" + link.obstacle()->detail + ")"};
  }
  if (link.is_key_refused() && !link.is_unreachable()) {
    return {has_key ? "this key is not known to " : "only clients with a key may use ", ""};
  }
  switch (link.obstacle() ? link.obstacle()->kind : Kind::up) {
    case Kind::resolving:
      return {"cannot resolve the name of ", " in time"};
    case Kind::unresolved:
    case Kind::local_failure:
      return {"cannot connect to ", " (" + link.obstacle()->detail + ")", Reason::cannot_connect};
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

// Adds the nodes that have not answered to the message of `error`.
Error with_troubles(Error error, const Request& request, const Answers& answers,
                    const Links& links) {
  std::vector<std::pair<Trouble, std::string>> troubles;  // each with its endpoints
  for (const bool unreachable : {false, true}) {
    for (std::size_t endpoint = 0; endpoint < links.size(); ++endpoint) {
      const Link& link = links[endpoint];
      if (request.only_endpoint.value_or(endpoint) != endpoint) continue;
      if (link.is_unreachable() != unreachable) continue;
      const bool was_asked = answers.asked[endpoint] || request.only_endpoint || link.obstacle();
      if (!unreachable && (!was_asked || answers.answered[endpoint])) continue;
      const Trouble trouble = trouble_of(link, links.has_key());
      const auto same = std::find_if(troubles.begin(), troubles.end(),
                                     [&](const auto& each) { return each.first == trouble; });
      if (same == troubles.end()) {
        troubles.emplace_back(trouble, link.address);
      } else {
        same->second += ", " + link.address;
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

// One node that hangs or is cut off must not keep a watch from ever learning that its changes are
// gone. So a minority counts as down once it has had the time of a busy node.
bool is_majority_unable(const Request& request, std::size_t nodes, Duration attempt_timeout) {
  if (!request.inability || request.is_write() || request.may_answer_later.any()) return false;
  return 2 * request.unable.count() > nodes &&
         request.deadline - request.first_sent > kBusyNodeFactor * attempt_timeout;
}

}  // namespace

Error explain_failure(ErrorCode code, const Request& request, const Answers& answers,
                      const Links& links) {
  Error error =
      with_troubles({code, answers.last ? answers.last->message : ""}, request, answers, links);
  if (error.message.empty()) error.message = "no node could be asked in time";
  return error;
}

Error explain_inability(const Request& request, const Answers& answers, const Links& links) {
  const Error& error = *request.inability;
  if (error.code != ErrorCode::pruned || request.is_cluster_replaced) return error;
  return with_troubles(error, request, answers, links);
}

Error explain_expiry(const Request& request, const Answers& answers, const Links& links,
                     Duration attempt_timeout) {
  if (is_majority_unable(request, links.size(), attempt_timeout))
    return explain_inability(request, answers, links);
  const auto refuses_key = [](const Link& link) { return link.is_key_refused(); };
  const auto is_unreachable = [](const Link& link) { return link.is_unreachable(); };
  Error error = explain_failure(ErrorCode::timeout, request, answers, links);
  if (answers.last && is_refusal(answers.last->code)) {
    error.code = answers.last->code;
  } else if (request.only_endpoint ? refuses_key(links[*request.only_endpoint])
                                   : std::all_of(links.begin(), links.end(), refuses_key)) {
    error.code = ErrorCode::unauthorized;
  } else if (request.attempts == 0 && request.only_endpoint && !request.is_write()) {
    error.code = ErrorCode::io;
  } else if (request.attempts == 0 && std::all_of(links.begin(), links.end(), is_unreachable)) {
    error.code = ErrorCode::no_quorum;
  } else if (request.phase == Phase::needs_session) {
    error.message.insert(0, "timed out while a session was opened; ");
  }
  return error;
}

std::string add_outcome(Error& error, const Request& request) {
  std::string cause;
  if (request.is_unknown()) {
    if (error.code != ErrorCode::timeout) error.reason = Reason::none;
    error.code = ErrorCode::timeout;
    error.message =
        "timeout, outcome unknown: " + error.message + "; it may or may not have been written";
  } else if (request.changes_something()) {
    cause = error.message;
    error.message += "; nothing was written";
  } else if (!request.is_admin()) {
    error.message += "; nothing was read";
  }
  return cause;
}

Error too_old_error(const Link& link) {
  return {ErrorCode::bad_request,
          "this request needs a newer release; upgrade the node at " + link.address,
          Reason::node_too_old};
}

Error replaced_cluster_error(const Link& link) {
  return {
      ErrorCode::pruned,
      link.address + " is a node of another cluster now, as after a restore or a wipe; start over"};
}

std::string describe_other_cluster(const Options& options, const Link& link,
                                   const wire::ClientReply& reply) {
  const std::string& name = options.cluster_name;
  const std::string meant = name.empty() ? "the one that was meant" : "\"" + name + "\"";
  std::string message = link.address + " is node " + std::to_string(link.node.value()) +
                        " of another cluster than " + meant;
  const auto* const value = std::get_if<wire::ValueReply>(&reply);
  if (value != nullptr && !value->message.empty()) message += ": " + value->message;
  message += options.secret_key.empty()
                 ? ". Check the address, or use the cluster.yaml of that cluster"
                 : ". After a restore, run `paxledger user update FILE` in the folder of the new "
                   "cluster. Or keep the line `secret:` of the credentials, and replace the rest "
                   "with the contents of the new data/nodes.yaml";
  return message;
}

}  // namespace paxledger::client
