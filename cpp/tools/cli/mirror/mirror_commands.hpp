// The commands below `paxledger mirror`. add_mirror_commands() adds them all.
#pragma once

#include "tools/cli/commands.hpp"

namespace paxledger::cli {

// The error of a command that would copy etcd into a cluster without keys.
[[nodiscard]] Error mirror_lacks_keys();

void add_mirror_start(CommandLine& line);
void add_mirror_run(CommandLine& line);

}  // namespace paxledger::cli
