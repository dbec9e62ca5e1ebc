// Runs a command for one message.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/bus/holdings.hpp"

namespace paxledger::cli {

// Returns the file that a shell would run for this name. Errors: configuration.
[[nodiscard]] Result<std::string> find_command(const std::string& name);

// The command gets the message on its standard input, and a process group of its own, which is
// killed once the message is settled or lost. Returns nothing after a success, and otherwise the
// reason, with the last line of the command's standard error. Any number of threads may call it.
// With `replies`, a success acknowledges the message with the command's standard output.
[[nodiscard]] std::optional<std::string> run_job(std::vector<std::string> command,
                                                 client::Message& message, bool replies);

}  // namespace paxledger::cli
