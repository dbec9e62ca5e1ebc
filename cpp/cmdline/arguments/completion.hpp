// Completes a command line in bash, zsh and fish.
//
// The script of a shell knows no command. At each Tab it runs `PROGRAM __complete WORD…` with the
// words up to the cursor, so it stays right after an upgrade. That never contacts a cluster.
//
//   answer := ":files" "\n" | { candidate "\t" description "\n" }
#pragma once

#include <string>
#include <string_view>

#include "cmdline/arguments/command.hpp"

namespace paxledger::arguments {

inline constexpr std::string_view kCompleteWord = "__complete";

struct Completion {
  const Command* command = nullptr;  // The words lead to this command.
  std::string lines;
};

// The last word is the incomplete one, and may be empty.
[[nodiscard]] Completion complete(const Command& program, Words words);

// Returns the script for `paxledger`. Precondition: `shell` is bash, zsh or fish.
[[nodiscard]] std::string_view completion_script(std::string_view shell);

}  // namespace paxledger::arguments
