// The local users whom the etcd fronts of this machine have refused, for `paxledger status`.
#pragma once

#include <vector>

#include "network/config/configuration.hpp"
#include "operations/health/node_report.hpp"

namespace paxledger::health {

// Adds them to the `refused_users` of each front's node. It asks only fronts that run on loopback
// without TLS.
void add_users_refused_by_fronts(const config::Configuration& configuration,
                                 std::vector<NodeReport>& nodes);

}  // namespace paxledger::health
