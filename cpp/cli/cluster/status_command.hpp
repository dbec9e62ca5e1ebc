// status: a row for each node, and the verdict on the cluster.
#pragma once

#include <vector>

#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/terminal.hpp"

namespace paxledger::cli {

void add_status_command(CommandLine& line);

// What `status -o json` prints of the node at each endpoint.
[[nodiscard]] std::vector<Json> node_status(Connection& connection);
[[nodiscard]] bool is_ready(const Json& node);
// Whether nothing runs there, not even as a service.
[[nodiscard]] bool is_stopped(const Json& node);

}  // namespace paxledger::cli
