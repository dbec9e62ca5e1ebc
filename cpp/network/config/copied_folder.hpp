// A copy of a cluster's folder has the name, the addresses and the keys of the original, so the
// nodes of the original would answer its clients (docs/decisions/0140).
#pragma once

#include "base/result.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::config {

// Passes for a file without data, such as the copy of cluster.yaml that a client has. Errors:
// bad_request, if no node runs on the data of this file, and one that runs on another folder has
// its address.
[[nodiscard]] Result<void> check_not_served_from_elsewhere(const Configuration& configuration);

}  // namespace paxledger::config
