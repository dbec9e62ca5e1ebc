// Runs a command for one message.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/coordination/holdings.hpp"

namespace paxledger::cli {

// The file that a shell would run for this name. Errors: configuration.
[[nodiscard]] Result<std::string> find_command(const std::string& name);

// The command gets the message on its standard input, and a process group of its own. That is
// killed once the message is no longer held. Returns why it has failed, with the last line of its
// standard error; or nothing. Any number of threads may call it.
[[nodiscard]] std::optional<std::string> run_job(std::vector<std::string> command,
                                                 client::Message& message);

}  // namespace paxledger::cli
