// What a change of the voters concludes from the reports of the nodes.
#pragma once

#include <string>
#include <vector>

#include "base/ids.hpp"
#include "operations/health/node_report.hpp"

namespace paxledger::local_cluster {

// Returns the running nodes that may not know all of `joining` as their peers. They would not count
// the votes of those, so they must restart first.
[[nodiscard]] std::vector<NodeId> unaware_nodes(const std::vector<NodeId>& joining,
                                                const std::vector<health::NodeReport>& reports);

// Returns why the cluster cannot spare the voters `leaving` now, or an empty text. It can if every
// voter that stays is healthy, and one of them lacks no history that another node may have.
[[nodiscard]] std::string why_needed(const std::vector<NodeId>& leaving,
                                     const std::vector<health::NodeReport>& reports);

}  // namespace paxledger::local_cluster
