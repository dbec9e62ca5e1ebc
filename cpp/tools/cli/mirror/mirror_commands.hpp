// The commands below `paxledger mirror`. add_mirror_commands() adds them all.
#pragma once

#include "tools/cli/commands.hpp"

namespace paxledger::cli {

void add_mirror_start(CommandLine& line);
void add_mirror_run(CommandLine& line);

}  // namespace paxledger::cli
