// All that `paxledgerd` serves for programs of the release 6ae62e5.
#pragma once

#include <cstdio>

#include "cmdline/arguments/command.hpp"
#include "compat/old_clients.hpp"
#include "compat/old_names.hpp"

namespace paxledger::compat {

// Inline, so that this library need not link `usage`.
inline void add_old_node_flags(arguments::Command& program) {
  program.flag("--rejoin", "").hidden().excludes({"--initialise"});
}

// Call it once the command line is accepted.
inline void warn_of_old_node_flags(const arguments::Command& program) {
  if (!program.has("--rejoin")) return;
  std::fputs("warning: --rejoin is deprecated; leave it out: an empty node rejoins by itself\n",
             stderr);
}

}  // namespace paxledger::compat
