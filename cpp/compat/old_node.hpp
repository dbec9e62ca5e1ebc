// All that `paxledgerd` serves for programs of the release 6ae62e5.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdio>

#include "compat/old_clients.hpp"
#include "compat/old_names.hpp"

namespace paxledger::compat {

// Inline, so that this library needs no CLI11.
inline void add_old_node_flags(CLI::App& app) {
  const auto rejoin = [&app] {
    // Option::excludes() would show the flag in the help of --initialise.
    if (app.count("--initialise") > 0) throw CLI::ExcludesError("--rejoin", "--initialise");
    std::fputs("warning: --rejoin is deprecated; leave it out: an empty node rejoins by itself\n",
               stderr);
  };
  app.add_flag_callback("--rejoin", rejoin)->group("");
}

}  // namespace paxledger::compat
