#include "client/coordination/lost_history.hpp"

#include <algorithm>

#include "client/transport/node_status.hpp"
#include "client/transport/pending.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kLossAnswerTimeMax = std::chrono::seconds(1);

bool has_hole_in_state(const NodeStatus& node, std::string_view state) {
  return std::ranges::find(node.holes, state, &NodeStatus::Hole::state) != node.holes.end();
}

// Returns whether the node has a reason to refuse reads that passes without an operator.
bool may_serve_later(const NodeStatus& node) {
  return node.repairing || node.has_full_disk() || has_hole_in_state(node, "filling");
}

Async<ErrorCode> read_again(const AsyncCalls& calls, const PastRead& query,
                            const CallOptions& call) {
  if (const auto* const read = std::get_if<ReadAgain>(&query)) co_return co_await (*read)(call);
  const kv::ChangeQuery& poll = std::get<kv::ChangeQuery>(query);
  const Duration no_wait = Duration::zero();
  const Result<wire::ChangesReply> reply = co_await calls.changes(poll, no_wait, call);
  co_return reply ? ErrorCode::ok : reply.error().code;
}

}  // namespace

// A node calls a hole lost only after all its peers have answered. So a node that is silent here
// need not be awaited.
Async<Error> explain_failed_poll(Background& background, PastRead query, CallOptions call,
                                 Error cause) {
  if (cause.code != ErrorCode::repairing || background.client() == nullptr) co_return cause;
  const AsyncCalls calls(background);
  const std::size_t count = background.client()->options().endpoints.size();
  bool is_lost = false;
  for (std::size_t endpoint = 0; endpoint < count; ++endpoint) {
    if (background.client() == nullptr) co_return cause;
    if (call.endpoint.value_or(endpoint) != endpoint) continue;
    const auto ask_status = [&](const Client::Callback& done) {
      background.client()->admin("status", {}, {kLossAnswerTimeMax, endpoint},
                                 background.locked(done));
    };
    const Outcome answer = co_await result_of<Outcome>(ask_status);
    if (!answer.ok()) continue;
    const NodeStatus node = NodeStatus::parse(answer.value.view());
    if (may_serve_later(node)) co_return cause;

    // The hole may lie elsewhere, so see whether the node still refuses this very read.
    const CallOptions direct{kLossAnswerTimeMax, endpoint, call.tie};
    const ErrorCode code = co_await read_again(calls, query, direct);
    if (code == ErrorCode::ok) co_return cause;
    if (code == ErrorCode::repairing && has_hole_in_state(node, "lost")) is_lost = true;
  }
  if (!is_lost) co_return cause;
  co_return Error{ErrorCode::damaged,
                  "this reader needs history that all nodes have lost. Put that history back, or "
                  "prune past it; `paxledger status` names it"};
}

}  // namespace paxledger::client
