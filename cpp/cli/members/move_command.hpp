// member move.
#pragma once

#include "cli/commands.hpp"

namespace paxledger::cli {

void add_move_command(CommandLine& line);

}  // namespace paxledger::cli
