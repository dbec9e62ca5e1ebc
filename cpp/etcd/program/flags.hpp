// The options of `paxledger etcd`, which are named as etcd's (docs/reference/etcd.md#options).
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "etcd/server/options.hpp"
#include "etcd/service/parts.hpp"
#include "terminal/cluster_options.hpp"

namespace paxledger::etcd {

inline constexpr Duration kRequestTime = std::chrono::seconds(7);  // as etcd's

struct Flags {
  terminal::CommonOptions common;
  FrontOptions front;
  ServerOptions server;
  std::string listen = "127.0.0.1:2379";
  std::vector<std::string> client_urls;
  std::vector<std::string> metrics_urls;
  std::string name;
  bool describes = false;
  int parent = 0;
};

void log_line(const std::string& line);

// Of the arguments, and of the variables ETCD_*. Throws CLI::ParseError.
void parse_flags(CLI::App& app, Flags& flags, std::vector<std::string> arguments);
// Fills in the listeners, limits and own URL. Errors: configuration.
[[nodiscard]] Result<void> settle(Flags& flags);

}  // namespace paxledger::etcd
