// What the address of a paxledger::Client stands for. Not installed.
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"
#include "client/transport/client.hpp"

namespace paxledger {

// `addresses` is one cluster.yaml or credentials file, or nodes, also separated by commas.
// `cluster` is the name of the cluster, or empty. `nodes` gets the id or the index of each
// endpoint. Errors: bad_request, configuration.
[[nodiscard]] Result<client::Options> connection_to(const std::vector<std::string>& addresses,
                                                    const std::string& cluster,
                                                    std::vector<std::uint32_t>& nodes);

}  // namespace paxledger
