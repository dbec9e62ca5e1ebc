#include "operations/local_cluster/link_fault.hpp"

#include <algorithm>
#include <chrono>

#include "base/invariant.hpp"
#include "base/try.hpp"

namespace paxledger::local_cluster {
namespace {

using NodeGroup = std::vector<NodeId>;
using NodePairs = std::vector<std::pair<NodeId, NodeId>>;

bool is_in_group(const NodeGroup& group, NodeId node) {
  return std::ranges::count(group, node) > 0;
}

NodeGroup nodes_outside(const NodeGroup& group, NodeGroup all) {
  std::erase_if(all, [&group](NodeId node) { return is_in_group(group, node); });
  return all;
}

NodePairs pairs_between(const NodeGroup& sources, const NodeGroup& targets) {
  NodePairs pairs;
  for (const NodeId from : sources) {
    for (const NodeId to : targets) {
      if (from != to) pairs.emplace_back(from, to);
    }
  }
  return pairs;
}

// The nodes of a site keep the links among themselves, but "all" has no others.
NodePairs pairs_of_ends(const std::vector<NamedNodes>& ends, const NodeGroup& all) {
  const NodeGroup& first = ends.front().nodes;
  if (ends.size() == 2) return pairs_between(first, ends.back().nodes);
  return pairs_between(first, ends.front().name == "all" ? all : nodes_outside(first, all));
}

std::vector<NodeGroup> groups_of_partition(const LinkFault& fault,
                                           const std::vector<NamedNodes>& named,
                                           const NodeGroup& all) {
  std::vector<NodeGroup> groups;
  auto next = named.begin();
  for (const std::vector<std::string>& members : fault.groups) {
    NodeGroup& group = groups.emplace_back();
    for (std::size_t i = 0; i < members.size(); ++i, ++next)
      group.insert(group.end(), next->nodes.begin(), next->nodes.end());
  }
  if (groups.size() == 1) groups.push_back(nodes_outside(groups.front(), all));
  return groups;
}

// Two nodes that share any group keep their link.
NodePairs pairs_of_partition(const std::vector<NodeGroup>& groups) {
  NodePairs pairs;
  for (auto earlier = groups.begin(); earlier != groups.end(); ++earlier) {
    for (auto later = earlier + 1; later != groups.end(); ++later) {
      const NodePairs between = pairs_between(*earlier, *later);
      pairs.insert(pairs.end(), between.begin(), between.end());
    }
  }
  for (const NodeGroup& group : groups) {
    std::erase_if(pairs, [&group](const auto& pair) {
      return is_in_group(group, pair.first) && is_in_group(group, pair.second);
    });
  }
  return pairs;
}

std::string text_of_groups(const std::vector<NodeGroup>& groups) {
  std::string text;
  for (const NodeGroup& group : groups) {
    if (!text.empty()) text += " |";
    for (const NodeId node : group)
      text += (text.empty() ? "" : " ") + std::to_string(node.value());
  }
  return text;
}

NodePairs in_direction(const NodePairs& forward, LinkFault::Direction direction) {
  NodePairs links;
  const auto add = [&links](NodeId from, NodeId to) {
    if (std::ranges::count(links, std::pair(from, to)) == 0) links.emplace_back(from, to);
  };
  if (direction != LinkFault::Direction::backward) {
    for (const auto& [from, to] : forward) add(from, to);
  }
  if (direction != LinkFault::Direction::forward) {
    for (const auto& [from, to] : forward) add(to, from);
  }
  return links;
}

}  // namespace

std::vector<std::string> LinkFault::node_names() const {
  std::vector<std::string> all;
  for (const std::vector<std::string>& group : groups)
    all.insert(all.end(), group.begin(), group.end());
  return all;
}

void LinkFault::apply_to(LinkFaultSetting& link) const {
  using Milliseconds = std::chrono::duration<double, std::milli>;
  switch (kind) {
    case Kind::cut:
    case Kind::isolate:
    case Kind::partition:
      link.block = true;
      break;
    case Kind::reconnect:
      link = {link.from, link.to};
      break;
    case Kind::delay:
      link.delay_ms = Milliseconds(delay).count();
      link.jitter_ms = Milliseconds(jitter).count();
      break;
    case Kind::drop:
      if (above_bytes == 0) {
        link.drop = probability;
      } else {
        link.drop_large = probability;
        link.above_bytes = probability > 0 ? above_bytes : 0;
      }
      break;
    case Kind::duplicate:
      link.duplicate = probability;
      break;
    case Kind::reorder:
      link.reorder = probability;
      break;
  }
}

Result<AffectedLinks> find_links(const LinkFault& fault, const NodeNames& known) {
  invariant(!fault.groups.empty(), "a parsed fault names a node");
  ASSIGN_OR_RETURN(named, known.resolve(fault.node_names()));
  if (fault.kind == LinkFault::Kind::partition) {
    const std::vector<NodeGroup> groups = groups_of_partition(fault, named, known.nodes);
    NodePairs links = in_direction(pairs_of_partition(groups), fault.direction);
    if (!links.empty())
      return AffectedLinks{std::move(named), text_of_groups(groups), std::move(links)};
    return Error{ErrorCode::configuration,
                 "no link is between these groups; name groups that differ, as in 1,2 3"};
  }
  NodePairs links = in_direction(pairs_of_ends(named, known.nodes), fault.direction);
  if (links.empty() && fault.kind != LinkFault::Kind::isolate) {
    return Error{ErrorCode::bad_request, known.nodes.size() == 1
                                             ? "the cluster has no other node"
                                             : "a link needs two different nodes"};
  }
  std::string ends = named.front().name + (named.size() == 2 ? " " + named.back().name : "");
  return AffectedLinks{std::move(named), std::move(ends), std::move(links)};
}

}  // namespace paxledger::local_cluster
