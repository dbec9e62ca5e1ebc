#include "tools/cli/history/longest_chain.hpp"

#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "tools/cli/cluster/status_command.hpp"

namespace paxledger::cli {

Result<Height> find_first_height(client::Client& client, const client::CallOptions& call) {
  auto first = client::read_first_height(client, call);
  if (first || first.error().code != ErrorCode::repairing) return first;
  const client::Outcome status = client.admin("status", "", call).get();
  if (!status.ok()) return first;
  return Height(status_in(status).first_block.value_or(1));
}

Result<LongestChain> find_longest_chain(Connection& connection) {
  client::Client& client = *connection.client;
  const std::vector<NodeReport> nodes = node_status(connection);
  client::CallOptions call;
  std::uint64_t oldest = UINT64_MAX;
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    const std::uint64_t first = nodes[endpoint].first_block.value_or(UINT64_MAX);
    if (!nodes[endpoint].is_ready() || nodes[endpoint].disk_stalled || first >= oldest) continue;
    oldest = first;
    call.endpoint = endpoint;
  }
  const client::Outcome fresh =
      client::await([&](const auto& done) { client.catch_up(call, done); });
  if (!fresh.ok()) return fresh.error();
  call.endpoint = fresh.endpoint;
  ASSIGN_OR_RETURN(first, find_first_height(client, call));
  ASSIGN_OR_RETURN(last, client::read_height(client, call));
  return LongestChain{call, first, last};
}

}  // namespace paxledger::cli
