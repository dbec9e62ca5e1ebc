#include "disk/upkeep/peers/copies.hpp"

#include <algorithm>
#include <set>

namespace paxledger::upkeep {
namespace {

// Nodes prune at different moments, and their files end at different heights. So a node that is set
// to keep at least as much as `own` counts as a holder, unless it reports a gap itself.
bool holds(const Holdings& node, const Holdings& own, Hole::Part part, Height height) {
  const auto lacks_it = [&](const Holdings::Gap& gap) {
    return gap.part == part && (part == Hole::Part::base || gap.heights.contains(height));
  };
  if (node.is_catching_up || std::ranges::any_of(node.gaps, lacks_it)) return false;
  if (node.age_max_us >= own.age_max_us && node.bytes_max >= own.bytes_max) return true;
  return height >= node.first_block;
}

}  // namespace

Copies count_copies(Height first, const Holdings& own, const std::vector<Holdings>& peers) {
  // The number of copies changes only at the edges of gaps.
  std::set<Height> edges{first};
  const auto add_edges = [&](const Holdings& node) {
    for (const Holdings::Gap& gap : node.gaps) {
      edges.insert(std::max(first, gap.heights.first));
      edges.insert(std::max(first, gap.heights.last.next()));
    }
  };
  add_edges(own);
  std::ranges::for_each(peers, add_edges);

  Copies copies{.lowest = UINT32_MAX};
  for (const Hole::Part part : {Hole::Part::blocks, Hole::Part::index, Hole::Part::base}) {
    for (const Height height : edges) {
      const auto is_holder = [&](const Holdings& node) { return holds(node, own, part, height); };
      const auto others = static_cast<std::uint32_t>(std::ranges::count_if(peers, is_holder));
      copies.lowest = std::min(copies.lowest, others + (is_holder(own) ? 1 : 0));
      if (others == 0 && is_holder(own)) copies.has_last = true;
    }
  }
  return copies;
}

}  // namespace paxledger::upkeep
