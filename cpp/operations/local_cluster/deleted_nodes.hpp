// Nodes of this machine that run on although their files were deleted. Their memory may hold the
// last copy of the data. They are found among the processes, since pid files and keys may be gone.
#pragma once

#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::local_cluster {

// It is false for a folder that was only moved, and for a node that spawn() has not started.
[[nodiscard]] bool runs_without_files(const config::Configuration& configuration, NodeId node);
[[nodiscard]] std::vector<NodeId> nodes_without_files(const config::Configuration& configuration);

// Says that these nodes run, and how to save their data and to stop them.
[[nodiscard]] std::string rescue_advice(const config::Configuration& configuration,
                                        const std::vector<NodeId>& nodes);

// Errors: bad_request, if half of all nodes or more run without files, and one of those is among
// `ending`.
[[nodiscard]] Result<void> check_survives_end(const config::Configuration& configuration,
                                              const std::vector<NodeId>& ending);

}  // namespace paxledger::local_cluster
