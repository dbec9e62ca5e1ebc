// What a rolling restart concludes from the reports of the nodes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "operations/health/node_report.hpp"

namespace paxledger::local_cluster {

// Returns those of `nodes` that vote, but are not healthy. Their restart costs the cluster least,
// and may give it the reserve that the restart of the others needs.
[[nodiscard]] std::vector<NodeId> unhealthy_voters(const std::vector<NodeId>& nodes,
                                                   const std::vector<health::NodeReport>& reports);

// Returns a text if the writes stop while one of `nodes` restarts.
[[nodiscard]] std::optional<std::string> restart_warning(
    const std::vector<NodeId>& nodes, const std::vector<health::NodeReport>& reports);

}  // namespace paxledger::local_cluster
