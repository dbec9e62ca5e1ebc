#include "tools/cli/cluster/node_names.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <random>

#include "base/text.hpp"
#include "base/try.hpp"
#include "network/config/quantities.hpp"
#include "operations/local_cluster/voters.hpp"
#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/connection.hpp"

namespace paxledger::cli {
namespace {

// `taken` has the nodes that must not be drawn.
Result<NodeId> find_role(const CommonOptions& options, const std::string& role,
                         std::set<NodeId> taken) {
  ASSIGN_OR_RETURN(connection, connect(options));
  if (role != "random") {
    ASSIGN_OR_RETURN(found, local_cluster::find_leader(*connection.client));
    const NodeId leader(found.nodes.front().id);
    if (role == "leader") return leader;
    taken.insert(leader);
  }
  std::vector<NodeId> left;
  for (const NodeReport& node : node_status(connection)) {
    if (node.is_reachable && !taken.contains(NodeId(node.node))) left.emplace_back(node.node);
  }
  if (left.empty())
    return Error{ErrorCode::bad_request, fmt::format("no running node is left for '{}'", role)};
  return left[std::random_device()() % left.size()];
}

Result<NodeId> find_node(const CommonOptions& options, const config::Sites& known_sites,
                         const std::string& name, const std::set<NodeId>& taken) {
  if (const auto id = config::parse_decimal<std::uint32_t>(name)) return NodeId(*id);
  if (name == "leader" || name == "follower" || name == "random")
    return find_role(options, name, taken);
  std::string sites;
  for (const config::Site& site : known_sites) sites += fmt::format("'{}', ", site.name);
  return Error{ErrorCode::configuration,
               fmt::format("invalid node '{}': expected an id, {}'all', 'leader', 'follower' or "
                           "'random'",
                           name, sites)};
}

std::vector<std::string> names_of_group(std::string group) {
  std::ranges::replace(group, ',', ' ');
  std::vector<std::string> names = split(group, ' ');
  std::erase(names, "");
  return names;
}

}  // namespace

Result<NodeGroups> find_named_nodes(const CommonOptions& options,
                                    const config::Configuration& configuration,
                                    const std::vector<std::string>& names) {
  std::set<NodeId> taken;
  for (const std::string& name : names) {
    if (const auto id = config::parse_decimal<std::uint32_t>(name)) taken.emplace(*id);
  }
  NodeGroups found;
  for (const std::string& name : names) {
    const config::Site* const site = config::find_site(configuration.sites, name);
    if (site != nullptr || name == "all") {
      const std::vector<NodeId> nodes = site != nullptr ? site->nodes : configuration.node_ids();
      found.emplace_back(nodes.begin(), nodes.end());
      continue;
    }
    ASSIGN_OR_RETURN(node, find_node(options, configuration.sites, name, taken));
    RETURN_IF_ERROR(local_cluster::check_node(configuration, node));
    taken.insert(node);
    found.push_back({node});
  }
  return found;
}

Result<std::set<NodeId>> find_nodes_anywhere(const CommonOptions& options,
                                             const Connection& connection,
                                             const std::string& name) {
  const config::Sites sites =
      connection.configuration ? connection.configuration->sites : config::Sites();
  if (const config::Site* const site = config::find_site(sites, name)) {
    return std::set<NodeId>(site->nodes.begin(), site->nodes.end());
  }
  ASSIGN_OR_RETURN(node, find_node(options, sites, name, {}));
  return std::set<NodeId>{node};
}

Result<NodeGroups> find_groups(const CommonOptions& options,
                               const config::Configuration& configuration,
                               const std::vector<std::string>& words) {
  const std::string line = fmt::format("{}", fmt::join(words, " "));
  const bool has_bars = line.find('|') != std::string::npos;
  NodeGroups groups;
  std::vector<std::string> names;
  std::vector<std::size_t> group_of_name;
  for (const std::string& group : has_bars ? split(line, '|') : words) {
    // `1, 2` looks like one group, but the shell makes two words of it.
    if (!has_bars && (group.starts_with(',') || group.ends_with(','))) {
      return Error{
          ErrorCode::configuration,
          fmt::format("invalid group '{}': write its nodes without spaces, as in 1,2 3", group)};
    }
    const std::vector<std::string> members = names_of_group(group);
    if (members.empty()) continue;
    names.insert(names.end(), members.begin(), members.end());
    group_of_name.resize(names.size(), groups.size());
    groups.emplace_back();
  }
  ASSIGN_OR_RETURN(nodes, find_named_nodes(options, configuration, names));
  for (std::size_t i = 0; i < names.size(); ++i) groups[group_of_name[i]].merge(nodes[i]);
  if (groups.size() != 1) return groups;
  groups.emplace_back();
  for (const NodeId node : configuration.node_ids()) {
    if (!groups.front().contains(node)) groups.back().insert(node);
  }
  return groups;
}

}  // namespace paxledger::cli
