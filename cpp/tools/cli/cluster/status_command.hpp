// status: a row for each node, and the verdict on the cluster.
#pragma once

#include <vector>

#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/terminal.hpp"
#include "tools/local_cluster/node_report.hpp"

namespace paxledger::cli {

void add_status_command(CommandLine& line);

using local_cluster::NodeReport;

// Asks all nodes at the same time. The result has one report for each endpoint, in their order.
[[nodiscard]] std::vector<NodeReport> node_status(Connection& connection);

}  // namespace paxledger::cli
