// Reads a command line by its description.
#pragma once

#include <optional>
#include <string>

#include "base/result.hpp"
#include "cmdline/arguments/command.hpp"

namespace paxledger::arguments {

struct Parsed {
  const Command* command = nullptr;
  // If set, the program prints this text and ends: it was asked for its help, its version, its
  // manual page (--help-man) or completions.
  std::optional<std::string> answer;
};

// Fills the variables of the options. `arguments` lacks the name of the program.
// Errors: configuration, with a suggestion and the command that shows the help.
[[nodiscard]] Result<Parsed> parse(Command& program, const Words& arguments);

}  // namespace paxledger::arguments
