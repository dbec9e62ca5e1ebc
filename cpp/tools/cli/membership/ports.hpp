// The options that choose the ports of a node.
#pragma once

#include "cmdline/arguments/command.hpp"
#include "operations/admin/ports.hpp"

namespace paxledger::cli {

inline void add_port_options(arguments::Command& command, admin::Ports& ports) {
  command.option("--client-port", ports.client, "Port for clients").between(1, 65'535);
  command.option("--peer-port", ports.peer, "Port for other nodes").between(1, 65'535);
  command.option("--http-port", ports.http, "Port for /metrics").between(1, 65'535);
}

}  // namespace paxledger::cli
