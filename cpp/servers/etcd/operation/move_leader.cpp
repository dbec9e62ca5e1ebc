// MoveLeader. To etcd's clients the members are the fronts, but only a node can lead. So a member
// stands for the node beside it, and the id of a node is a valid target too.
#include <algorithm>
#include <string>

#include "base/try.hpp"
#include "client/transport/node_status.hpp"
#include "servers/etcd/auth/admission.hpp"
#include "servers/etcd/operation/maintenance.hpp"
#include "servers/etcd/service/parts.hpp"

namespace paxledger::etcd {
namespace {

// status_of() makes it a FailedPrecondition, as etcd's own refusals of this call are.
Error cannot_move(std::string reason) {
  return {ErrorCode::compare_failed, std::move(reason)};
}

Result<std::uint32_t> node_of_target(const FrontOptions& options, std::uint64_t target) {
  const auto is_target = [target](const std::string& url) { return member_id_of(url) == target; };
  for (const auto& [url, node] : options.member_nodes) {
    if (is_target(url)) return node;
  }
  if (is_target(options.own_url) || std::ranges::any_of(options.advertised_urls, is_target)) {
    return cannot_move(
        "this member is a front without a node of its own; pass the id of a node instead, which "
        "`paxledger member list` shows");
  }
  if (target == 0 || target > UINT32_MAX) return refuse(Refusal::bad_transferee);
  return static_cast<std::uint32_t>(target);
}

Async<Result<std::size_t>> endpoint_of_leader(Backend& backend) {
  for (std::size_t endpoint = 0; endpoint < backend.endpoints(); ++endpoint) {
    const client::Outcome outcome = co_await backend.status(endpoint);
    const auto status = client::NodeStatus::parse(outcome.value.view());
    if (status.is_ready_leader()) co_return endpoint;
  }
  co_return refuse(Refusal::no_leader);
}

}  // namespace

Async<Result<HeaderResponse>> serve(Context& context, const MoveLeaderRequest& request) {
  Backend& backend = context.backend;
  CO_ASSIGN_OR_RETURN(node, node_of_target(context.front.options, request.target_id));
  // The nodes do not check etcd's rules for this request, so the rights must be current before it.
  const Request whole = request;
  CO_RETURN_IF_ERROR(co_await admit_now(context, whole));
  CO_ASSIGN_OR_RETURN(endpoint, co_await endpoint_of_leader(backend));
  context.is_confirmed = true;
  const client::Outcome outcome = co_await backend.lead(endpoint, node);
  if (outcome.code == ErrorCode::unauthorized) {
    context.front.options.log("refuses MoveLeader: " + outcome.error().message);
  }
  if (outcome.code == ErrorCode::bad_request) co_return cannot_move(outcome.error().message);
  if (!outcome.ok()) co_return outcome.error();
  co_await context.front.monitor.refresh();
  co_return HeaderResponse{backend.header(backend.newest())};
}

}  // namespace paxledger::etcd
