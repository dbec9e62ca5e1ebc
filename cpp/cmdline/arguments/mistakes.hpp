// The errors for a wrong command line. All have the code `configuration`, and point to the help.
#pragma once

#include <string>

#include "base/result.hpp"
#include "cmdline/arguments/command.hpp"

namespace paxledger::arguments {

[[nodiscard]] Error wrong_usage(const Command& command, const std::string& problem);

// Suggests the commands or options that are closest to the word.
[[nodiscard]] Error unknown_word(const Command& command, const std::string& word);

// Lists the commands below this one.
[[nodiscard]] Error missing_command(const Command& command);

}  // namespace paxledger::arguments
