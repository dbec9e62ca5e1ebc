// The options of `paxledger etcd`, which are named as etcd's (docs/reference/etcd.md#options).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cmdline/terminal/cluster_options.hpp"
#include "servers/etcd/program/option_table.hpp"
#include "servers/etcd/server/options.hpp"
#include "servers/etcd/service/parts.hpp"

namespace paxledger::etcd {

inline constexpr Duration kRequestTime = std::chrono::seconds(7);  // as etcd's
inline constexpr const char* kDefaultListen = "127.0.0.1:2379";

struct Flags {
  terminal::CommonOptions common;
  FrontOptions front;
  ServerOptions server;
  std::string listen;       // empty unless --listen was given
  std::string auth_record;  // empty unless --auth-record was given
  std::vector<std::string> local_users;
  bool checks = false;
  bool describes = false;
  int parent = 0;
  std::vector<std::string> node_urls;  // Each is NODE=URL, for a front that `paxledger up` starts.
  std::vector<std::string> own_names;  // the long options that are not etcd's

  // settle() applies these options of etcd to `front`, `server` and the members below.
  std::vector<GivenOption> given;
  std::vector<std::string> client_urls;
  std::vector<std::string> http_urls;
  std::vector<std::string> metrics_urls;
  std::string name;
};

// Reads the arguments and the variables ETCD_*. Returns an exit code if it has printed the help or
// an error.
[[nodiscard]] std::optional<int> parse_flags(Flags& flags, std::vector<std::string> arguments);

}  // namespace paxledger::etcd
