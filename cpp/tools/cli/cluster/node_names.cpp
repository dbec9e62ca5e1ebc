#include "tools/cli/cluster/node_names.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "network/config/quantities.hpp"
#include "tools/cli/connection.hpp"
#include "tools/local_cluster/voters.hpp"

namespace paxledger::cli {

Result<NodeId> find_named_node(const CommonOptions& options, const std::string& name) {
  if (name != "leader") {
    if (const auto id = config::parse_decimal<std::uint32_t>(name)) return NodeId(*id);
    return Error{ErrorCode::configuration,
                 fmt::format("invalid node '{}': expected an id or 'leader'", name)};
  }
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(leader, local_cluster::find_leader(*connection.client));
  return connection.configuration->nodes[leader.endpoint].id;
}

Result<std::vector<NodeId>> find_named_nodes(const CommonOptions& options,
                                             const config::Configuration& configuration,
                                             const std::string& name) {
  if (name == "all") return configuration.node_ids();
  if (const auto* const site = config::find_site(configuration.sites, name)) return site->nodes;
  if (name != "leader" && !config::parse_decimal<std::uint32_t>(name)) {
    std::string sites;
    for (const config::Site& site : configuration.sites) sites += fmt::format("'{}', ", site.name);
    return Error{
        ErrorCode::configuration,
        fmt::format("invalid node '{}': expected an id, {}'all' or 'leader'", name, sites)};
  }
  ASSIGN_OR_RETURN(node, find_named_node(options, name));
  RETURN_IF_ERROR(local_cluster::check_node(configuration, node));
  return std::vector{node};
}

}  // namespace paxledger::cli
