// What the supervisors of a cluster have done, for `status`.
#pragma once

#include <vector>

#include "network/config/configuration.hpp"
#include "operations/health/restarts.hpp"

namespace paxledger::local_cluster {

// Returns an item for each process of this machine that was started with a supervisor.
[[nodiscard]] std::vector<health::Restarts> count_restarts(
    const config::Configuration& configuration);

}  // namespace paxledger::local_cluster
