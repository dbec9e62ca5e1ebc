// All that `paxledgerd` serves for programs of the release 6ae62e5.
#pragma once

#include <cstdio>

#include "compat/old_clients.hpp"
#include "compat/old_names.hpp"
#include "usage/command.hpp"

namespace paxledger::compat {

// Inline, so that this library need not link `usage`.
inline void add_old_node_flags(usage::Command& program) {
  const auto warn = [](const std::string&) {
    std::fputs("warning: --rejoin is deprecated; leave it out: an empty node rejoins by itself\n",
               stderr);
    return std::string();
  };
  program.flag("--rejoin", "").hidden().excludes({"--initialise"}).check(warn);
}

}  // namespace paxledger::compat
