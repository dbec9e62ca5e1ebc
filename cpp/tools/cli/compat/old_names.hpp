// Commands, options and JSON fields of the release 6ae62e5, on top of today's commands.
//
// No help names them. An old command or option prints one warning with its successor.
#pragma once

#include "tools/cli/commands.hpp"

namespace paxledger::cli {

// Rewrites `common.arguments`, and adds to `line` what cannot be rewritten. Call it when `line` has
// all of today's commands, before it parses. Both must outlive the command.
void accept_old_names(CommandLine& line, CommonOptions& common);

}  // namespace paxledger::cli
