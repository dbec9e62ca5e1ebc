// A world of one node, for tests.
#pragma once

#include <algorithm>

#include "sim/world/world.hpp"

namespace paxledger::sim {

inline constexpr NodeId kOnlyNode{1};

inline Options one_node() {
  Options options;
  options.nodes = 1;
  options.id_base = 0;
  return options;
}

// Fires the timers of the only node until it leads.
inline void elect_only_node(World& world) {
  while (world.status(kOnlyNode).role != engine::Role::leader) {
    world.set_now(std::max(world.now(), world.deadline(kOnlyNode)));
    world.fire(kOnlyNode);
  }
}

}  // namespace paxledger::sim
