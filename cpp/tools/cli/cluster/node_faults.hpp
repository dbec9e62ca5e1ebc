// The commands of `fault` that act on nodes: kill, stop, start, restart, pause, resume, wipe, lead.
#pragma once

#include "tools/cli/commands.hpp"

namespace paxledger::cli {

// Precondition: `line` has the command "fault".
void add_node_faults(CommandLine& line);

}  // namespace paxledger::cli
