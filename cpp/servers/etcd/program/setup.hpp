// Turns the parsed command line into the settings of the server and the front.
#pragma once

#include <string>

#include "base/result.hpp"
#include "servers/etcd/program/flags.hpp"

namespace paxledger::etcd {

void log_line(const std::string& line);

// Applies and logs etcd's options, and fills in the listeners, the limits and the front's own URL.
// Errors: configuration.
[[nodiscard]] Result<void> settle(Flags& flags);

// Prints what a start would do with each option, and returns the error that would stop it. It
// opens no port, and needs no cluster.
[[nodiscard]] Result<void> print_check(Flags& flags);

}  // namespace paxledger::etcd
