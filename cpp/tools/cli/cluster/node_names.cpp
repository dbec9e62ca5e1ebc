#include "tools/cli/cluster/node_names.hpp"

#include <random>

#include "base/try.hpp"
#include "operations/local_cluster/voters.hpp"
#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/connection.hpp"

namespace paxledger::cli {
namespace {

local_cluster::NodeNames names_of_roles(const CommonOptions& options) {
  local_cluster::NodeNames known;
  known.find_leader = [&options]() -> Result<NodeId> {
    ASSIGN_OR_RETURN(connection, connect(options));
    ASSIGN_OR_RETURN(found, local_cluster::find_leader(*connection.client));
    return NodeId(found.nodes.front().id);
  };
  known.find_running = [&options]() -> Result<std::vector<NodeId>> {
    ASSIGN_OR_RETURN(connection, connect(options));
    std::vector<NodeId> running;
    for (const auto& node : node_status(connection)) {
      if (node.is_reachable) running.emplace_back(node.node);
    }
    return running;
  };
  known.draw = [](const std::vector<NodeId>& candidates) {
    return candidates[std::random_device()() % candidates.size()];
  };
  return known;
}

}  // namespace

local_cluster::NodeNames names_in(const CommonOptions& options,
                                  const config::Configuration& configuration) {
  local_cluster::NodeNames known = names_of_roles(options);
  known.nodes = configuration.node_ids();
  known.sites = configuration.sites;
  return known;
}

local_cluster::NodeNames names_at(const CommonOptions& options, const Connection& connection) {
  local_cluster::NodeNames known = names_of_roles(options);
  if (connection.configuration) known.sites = connection.configuration->sites;
  return known;
}

Result<void> check_named_here(const config::Configuration& configuration,
                              const std::vector<local_cluster::NamedNodes>& named) {
  for (const local_cluster::NamedNodes& each : named) {
    if (each.is_group) continue;
    RETURN_IF_ERROR(local_cluster::check_node(configuration, each.nodes.front()));
  }
  return {};
}

}  // namespace paxledger::cli
