#include "control/node_summary.hpp"

#include <algorithm>
#include <set>

#include "control/node_report.hpp"
#include "json/text.hpp"

namespace paxledger::control {

NodeSummary NodeSummary::parse(std::string_view status, bool is_reachable) {
  const auto report = json::parse<NodeReport>(status);
  NodeSummary summary{.node = id_in(report, "node"),
                      .is_reachable = is_reachable,
                      .is_ready = says(report, "ready"),
                      .is_non_voting = says(report, "non_voting"),
                      .has_leader = id_in(report, "leader") != 0,
                      .has_first_block = number_in(report, "first_block") == 1,
                      .has_full_disk = says(report, "disk_full"),
                      .voters = list_in<std::uint32_t>(report, "voters")};
  for (const NodeReport& peer : list_in(report, "peers")) {
    if (says(peer, "heard") && !says(peer, "disk_full")) {
      summary.peers_with_room.push_back(id_in(peer, "node"));
    }
  }
  return summary;
}

bool full_disks_stop_writes(const std::vector<NodeSummary>& nodes) {
  const auto full = std::ranges::find_if(nodes, &NodeSummary::has_full_disk);
  if (full == nodes.end()) return false;
  // The caller may not have the addresses of all voters.
  std::set<std::uint32_t> with_room(full->peers_with_room.begin(), full->peers_with_room.end());
  for (const NodeSummary& each : nodes) {
    if (each.has_full_disk) {
      with_room.erase(each.node);
    } else if (each.is_reachable) {
      with_room.insert(each.node);
    }
  }
  std::erase_if(with_room,
                [&](std::uint32_t id) { return std::ranges::count(full->voters, id) == 0; });
  return 2 * with_room.size() <= full->voters.size();
}

}  // namespace paxledger::control
