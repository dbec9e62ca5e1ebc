// What the address of a paxledger::Client stands for. Not installed.
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"
#include "client/transport/client.hpp"

namespace paxledger {

// `addresses` is one cluster.yaml or credentials file, or nodes, also separated by commas.
// `cluster` is the name of the cluster, or empty. Errors: bad_request, configuration.
[[nodiscard]] Result<client::Options> connection_to(const std::vector<std::string>& addresses,
                                                    const std::string& cluster);

}  // namespace paxledger
