#include "sim/checks/connectivity.hpp"

#include <algorithm>

namespace paxledger::sim {

namespace {

Link undirected(NodeId a, NodeId b) {
  return {std::min(a, b), std::max(a, b)};
}

}  // namespace

void Connectivity::disturb(NodeId node, Instant until) {
  nodes_[node] = std::max(nodes_[node], until);
}

void Connectivity::disturb(const Link& link, Instant until) {
  Instant& last = links_[undirected(link.from, link.to)];
  last = std::max(last, until);
}

Instant Connectivity::sound_since(NodeId node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? begin_ : std::max(begin_, found->second);
}

bool Connectivity::fits(NodeId node, const std::vector<NodeId>& group, Instant since) const {
  return sound_since(node) <= since && std::ranges::all_of(group, [&](NodeId other) {
           const auto link = links_.find(undirected(node, other));
           return other != node && (link == links_.end() || link->second <= since);
         });
}

bool Connectivity::grow(std::vector<NodeId>& group, const std::vector<NodeId>& candidates,
                        std::size_t first, std::size_t size, Instant since) const {
  if (group.size() == size) return true;
  for (std::size_t i = first; i < candidates.size(); ++i) {
    if (!fits(candidates[i], group, since)) continue;
    group.push_back(candidates[i]);
    if (grow(group, candidates, i + 1, size, since)) return true;
    group.pop_back();
  }
  return false;
}

std::vector<NodeId> Connectivity::group_of(NodeId node, const std::vector<NodeId>& candidates,
                                           std::size_t size, Instant since) const {
  if (std::ranges::count(candidates, node) == 0 || sound_since(node) > since) return {};
  std::vector<NodeId> group{node};
  if (!grow(group, candidates, 0, size, since)) return {};
  std::ranges::sort(group);
  return group;
}

}  // namespace paxledger::sim
