// The old commands that no single command of today can replace.
#pragma once

#include <memory>

#include "tools/cli/commands.hpp"

namespace paxledger::cli {

// `kv`: the keys of all nodes, side by side. `deadline` is that of --deadline, or 0.
void add_old_kv_command(CommandLine& line, std::shared_ptr<const Duration> deadline);

// `fault link`: replaces all faults of a link at once.
void add_old_link_command(CommandLine& line);

}  // namespace paxledger::cli
