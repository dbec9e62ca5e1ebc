// A copy of a cluster's folder, or of its cluster.yaml alone, has the name, the addresses and the
// keys of the original, so the nodes of the original would answer its clients
// (docs/decisions/0140).
#pragma once

#include "base/result.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::config {

// Errors: bad_request, if no node runs on the data of this file, and one that runs on another
// folder has its address. It passes for credentials, and where that node's process is out of
// sight: on another machine, in a container, or as another user.
[[nodiscard]] Result<void> check_not_served_from_elsewhere(const Configuration& configuration);

}  // namespace paxledger::config
