// The options that choose the ports of a node.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>

#include "config/configuration.hpp"

namespace paxledger::cli {

// 0: the port stays.
struct Ports {
  std::uint16_t client = 0;
  std::uint16_t peer = 0;
  std::uint16_t http = 0;

  void add_options(CLI::App& app) {
    const CLI::Range is_port(1, 65'535);
    app.add_option("--client-port", client, "Port for clients")->check(is_port)->default_str("");
    app.add_option("--peer-port", peer, "Port for other nodes")->check(is_port)->default_str("");
    app.add_option("--http-port", http, "Port for /metrics")->check(is_port)->default_str("");
  }

  [[nodiscard]] config::NodeEntry applied_to(config::NodeEntry node) const {
    if (client != 0) node.client.port = client;
    if (peer != 0) node.peer.port = peer;
    if (http != 0) node.http.port = http;
    return node;
  }
};

}  // namespace paxledger::cli
