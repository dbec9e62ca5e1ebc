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

}  // namespace paxledger::cli
