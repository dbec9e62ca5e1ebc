// status: a row for each node, and the verdict on the cluster.
#pragma once

#include <vector>

#include "operations/health/node_report.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

void add_status_command(CommandLine& line);

using health::NodeReport;

}  // namespace paxledger::cli
