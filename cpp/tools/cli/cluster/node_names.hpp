// Lets the resolver of the names of nodes (local_cluster::NodeNames) ask a running cluster.
#pragma once

#include <vector>

#include "operations/local_cluster/node_names.hpp"
#include "tools/cli/commands.hpp"

namespace paxledger::cli {

inline constexpr const char* kNodeHelp = "An id, `leader`, `follower`, `random`, a site, or `all`";

// Returns the names of the nodes of a configuration. `options` outlives the result, which connects
// only for a role.
[[nodiscard]] local_cluster::NodeNames names_in(const CommonOptions& options,
                                                const config::Configuration& configuration);
// Does the same for a connection, which may have no configuration, and so accepts every id.
[[nodiscard]] local_cluster::NodeNames names_at(const CommonOptions& options,
                                                const Connection& connection);

// A node that a fault names singly must be on this machine. Errors: configuration.
[[nodiscard]] Result<void> check_named_here(const config::Configuration& configuration,
                                            const std::vector<local_cluster::NamedNodes>& named);

}  // namespace paxledger::cli
