#include "operations/local_cluster/node_names.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>

#include "base/try.hpp"
#include "network/config/quantities.hpp"

namespace paxledger::local_cluster {
namespace {

std::optional<NodeId> id_in_name(const std::string& name) {
  const auto id = config::parse_decimal<std::uint32_t>(name);
  return id ? std::optional(NodeId(*id)) : std::nullopt;
}

bool is_role_name(const std::string& name) {
  return name == "leader" || name == "follower" || name == "random";
}

// Returns null unless the name is a site or "all".
const std::vector<NodeId>* group_of_name(const NodeNames& known, const std::string& name) {
  if (name == "all") return &known.nodes;
  const config::Site* const site = config::find_site(known.sites, name);
  return site == nullptr ? nullptr : &site->nodes;
}

// `taken` has the nodes that must not be drawn.
Result<NodeId> node_of_role(const NodeNames& known, const std::string& role,
                            std::set<NodeId> taken) {
  if (role != "random") {
    ASSIGN_OR_RETURN(leader, known.find_leader());
    if (role == "leader") return leader;
    taken.insert(leader);
  }
  ASSIGN_OR_RETURN(left, known.find_running());
  std::erase_if(left, [&taken](NodeId node) { return taken.contains(node); });
  if (left.empty())
    return Error{ErrorCode::bad_request, fmt::format("no running node is left for '{}'", role)};
  return known.draw(left);
}

}  // namespace

bool NodeNames::names_front(const std::string& name) const {
  return (name == "zeromq" || name == "front") && config::find_site(sites, name) == nullptr;
}

Result<void> NodeNames::check(const std::string& name) const {
  if (is_role_name(name) || group_of_name(*this, name) != nullptr) return {};
  if (const auto id = id_in_name(name)) {
    if (nodes.empty() || std::ranges::count(nodes, *id) > 0) return {};
    std::vector<std::uint32_t> ids;
    ids.reserve(nodes.size());
    for (const NodeId node : nodes) ids.push_back(node.value());
    return Error{ErrorCode::configuration,
                 fmt::format("unknown node {}; the nodes are {}", name, fmt::join(ids, ", "))};
  }
  std::string site_names;
  for (const config::Site& site : sites) site_names += fmt::format("'{}', ", site.name);
  return Error{ErrorCode::configuration,
               fmt::format("invalid node '{}': expected an id, {}'all', 'leader', 'follower' or "
                           "'random'",
                           name, site_names)};
}

Result<void> NodeNames::check_single(const std::string& name) const {
  if (group_of_name(*this, name) == nullptr) return check(name);
  return Error{ErrorCode::configuration,
               fmt::format("invalid node '{}': expected a single node", name)};
}

Result<std::vector<NamedNodes>> NodeNames::resolve(const std::vector<std::string>& names) const {
  std::set<NodeId> taken;
  for (const std::string& name : names) {
    RETURN_IF_ERROR(check(name));
    if (const auto id = id_in_name(name)) taken.insert(*id);
  }
  std::vector<NamedNodes> found;
  for (const std::string& name : names) {
    if (const std::vector<NodeId>* const group = group_of_name(*this, name)) {
      found.push_back({name, *group, true});
      continue;
    }
    const auto id = id_in_name(name);
    ASSIGN_OR_RETURN(node, id ? Result<NodeId>(*id) : node_of_role(*this, name, taken));
    taken.insert(node);
    found.push_back({std::to_string(node.value()), {node}, false});
  }
  return found;
}

Result<NodeId> NodeNames::resolve_single(const std::string& name) const {
  RETURN_IF_ERROR(check_single(name));
  ASSIGN_OR_RETURN(found, resolve({name}));
  return found.front().nodes.front();
}

}  // namespace paxledger::local_cluster
