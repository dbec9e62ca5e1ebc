// How the arguments of `fault` name nodes.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/commands.hpp"

namespace paxledger::cli {

// Finds a node by its id, or the present leader. Errors: configuration, no_quorum.
[[nodiscard]] Result<NodeId> find_named_node(const CommonOptions& options, const std::string& name);

// Also takes "all" and the name of a site. A single node must be on this machine.
[[nodiscard]] Result<std::vector<NodeId>> find_named_nodes(
    const CommonOptions& options, const config::Configuration& configuration,
    const std::string& name);

}  // namespace paxledger::cli
