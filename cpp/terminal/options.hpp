// The kinds of options that all programs share.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "terminal/report.hpp"

namespace paxledger::terminal {

// -f, --endpoint and --timeout, which terminal/cluster_options.hpp takes. Returns the option -f.
CLI::Option* add_connection_options(CLI::App& app, CommonOptions& common);

// A file or a folder. `dash` replaces -; without it, the path cannot be a pipe.
CLI::Option* add_path(CLI::App& app, const std::string& name, std::string& target,
                      const std::string& description, std::string_view dash = {});

// An option or argument such as "50ms", or "5" for seconds. Its default is the value that `target`
// has, unless 0.
CLI::Option* add_duration(CLI::App& app, const std::string& name, Duration& target,
                          const std::string& description);

// The same for the delay of a link. It needs its unit, because 50 can mean milliseconds.
CLI::Option* add_delay(CLI::App& app, const std::string& name, Duration& target,
                       const std::string& description);

}  // namespace paxledger::terminal
