// The text of --help, and the parts that a manual page shares with it.
#pragma once

#include <string>
#include <vector>

#include "cmdline/arguments/command.hpp"

namespace paxledger::arguments {

struct Section {
  struct Entry {
    std::string term;
    std::string text;
  };
  std::string title;
  std::vector<Entry> entries;
};

// Returns a line such as "paxledger put [OPTIONS] KEY VALUE".
[[nodiscard]] std::string synopsis(const Command& command);

// Returns the groups of commands, the arguments and the options. No section is empty.
[[nodiscard]] std::vector<Section> sections_of(const Command& command);

[[nodiscard]] std::string help_text(const Command& command);

}  // namespace paxledger::arguments
