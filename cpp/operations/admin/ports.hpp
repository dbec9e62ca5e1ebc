// The ports that a user has chosen for a node.
#pragma once

#include <cstdint>

#include "network/config/configuration.hpp"

namespace paxledger::admin {

// A port of 0 leaves the node's port as it is.
struct Ports {
  std::uint16_t client = 0;
  std::uint16_t peer = 0;
  std::uint16_t http = 0;

  [[nodiscard]] config::NodeEntry applied_to(config::NodeEntry node) const {
    if (client != 0) node.client.port = client;
    if (peer != 0) node.peer.port = peer;
    if (http != 0) node.http.port = http;
    return node;
  }
};

}  // namespace paxledger::admin
