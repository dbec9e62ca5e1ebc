// The options that choose the ports of a node.
#pragma once

#include <cstdint>

#include "cmdline/arguments/command.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::cli {

// A port of 0 leaves the node's port as it is.
struct Ports {
  std::uint16_t client = 0;
  std::uint16_t peer = 0;
  std::uint16_t http = 0;

  void add_options(arguments::Command& command) {
    command.option("--client-port", client, "Port for clients").between(1, 65'535);
    command.option("--peer-port", peer, "Port for other nodes").between(1, 65'535);
    command.option("--http-port", http, "Port for /metrics").between(1, 65'535);
  }

  [[nodiscard]] config::NodeEntry applied_to(config::NodeEntry node) const {
    if (client != 0) node.client.port = client;
    if (peer != 0) node.peer.port = peer;
    if (http != 0) node.http.port = http;
    return node;
  }
};

}  // namespace paxledger::cli
