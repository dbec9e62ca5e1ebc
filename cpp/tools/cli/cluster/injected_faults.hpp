// The faults that `status` shows, so that a forgotten experiment does not pass for a real failure.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/cluster/status_command.hpp"

namespace paxledger::cli {

// Returns a phrase for each fault, such as "node 3 killed" or "drop 10 % on all links". It asks the
// nodes that have answered, so it also finds the faults of links that another machine has set.
[[nodiscard]] std::vector<std::string> injected_faults(Connection& connection,
                                                       const std::vector<NodeReport>& nodes);

}  // namespace paxledger::cli
