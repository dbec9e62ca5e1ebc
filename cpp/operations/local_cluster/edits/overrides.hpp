// Settings that a program passes beside a cluster.yaml, as Python does with its arguments.
#pragma once

#include "network/config/configuration.hpp"
#include "network/config/settings.hpp"
#include "operations/local_cluster/context.hpp"
#include "operations/local_cluster/nodes/node_processes.hpp"

namespace paxledger::local_cluster {

// Errors: configuration.
[[nodiscard]] Result<config::Configuration> with_overrides(config::Configuration file,
                                                           const config::Settings& overrides);

// Errors: configuration, if a running node may lack an override of the options.
[[nodiscard]] Result<void> check_overrides_count(const Context& context,
                                                 const NodeProcesses& processes);

}  // namespace paxledger::local_cluster
