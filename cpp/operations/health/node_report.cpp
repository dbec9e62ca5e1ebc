#include "operations/health/node_report.hpp"

#include <algorithm>
#include <set>

namespace paxledger::health {

bool full_disks_stop_writes(const std::vector<NodeReport>& nodes) {
  const auto full = std::ranges::find_if(nodes, &NodeReport::has_full_disk);
  if (full == nodes.end()) return false;
  // The caller may not have the addresses of all voters, so this node's view of them counts too.
  std::set<std::uint32_t> with_room;
  for (const client::PeerView& peer : full->peers) {
    if (peer.is_heard() && !peer.has_full_disk()) with_room.insert(peer.node);
  }
  for (const NodeReport& each : nodes) {
    if (each.has_full_disk()) {
      with_room.erase(each.node);
    } else if (each.is_reachable) {
      with_room.insert(each.node);
    }
  }
  std::erase_if(with_room, [&](std::uint32_t id) { return !full->has_voter(id); });
  return 2 * with_room.size() <= full->voters.size();
}

}  // namespace paxledger::health
