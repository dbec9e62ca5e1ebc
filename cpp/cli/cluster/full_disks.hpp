// Finds out from the results of node_status() whether full disks stop the writes.
#pragma once

#include <vector>

#include "cli/terminal.hpp"
#include "control/node_summary.hpp"

namespace paxledger::cli {

[[nodiscard]] inline bool has_full_disk(const Json& node) {
  return get_or(node, "disk_full", false);
}

// Tells whether a voter has a full disk, and too few others that run have room.
[[nodiscard]] inline bool lacks_room(const std::vector<Json>& nodes) {
  std::vector<control::NodeSummary> summaries;
  summaries.reserve(nodes.size());
  for (const Json& node : nodes) {
    summaries.push_back(control::NodeSummary::parse(dump(node), get_or(node, "reachable", false)));
  }
  return control::full_disks_stop_writes(summaries);
}

}  // namespace paxledger::cli
