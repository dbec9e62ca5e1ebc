// Finds out from the results of node_status() whether full disks stop the writes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <vector>

#include "cli/terminal.hpp"

namespace paxledger::cli {

[[nodiscard]] inline bool has_full_disk(const Json& node) {
  return get_or(node, "disk_full", false);
}

// Tells whether a voter has a full disk, and too few others that run have room.
[[nodiscard]] inline bool lacks_room(const std::vector<Json>& nodes) {
  const auto full = std::ranges::find_if(nodes, has_full_disk);
  if (full == nodes.end()) return false;
  // The command may not have been given the addresses of all voters.
  std::set<std::uint32_t> with_room;
  for (const Json& peer : full->value("peers", Json::array())) {
    if (get_or(peer, "heard", false) && !has_full_disk(peer)) {
      with_room.insert(get_or(peer, "node", std::uint32_t{0}));
    }
  }
  for (const Json& node : nodes) {
    const auto id = get_or(node, "node", std::uint32_t{0});
    if (has_full_disk(node)) {
      with_room.erase(id);
    } else if (get_or(node, "reachable", false)) {
      with_room.insert(id);
    }
  }
  const auto voters = full->value("voters", std::vector<std::uint32_t>());
  std::erase_if(with_room, [&](std::uint32_t id) { return std::ranges::count(voters, id) == 0; });
  return 2 * with_room.size() <= voters.size();
}

}  // namespace paxledger::cli
