// The etcd fronts of a cluster.yaml that are processes of this machine.
//
// The data directory has etcd-N.pid (tools/local_cluster/process.hpp) and etcd-N.log for the front
// of node N. A front is a client of all nodes, so it runs on while its own node is down.
#pragma once

#include <cstddef>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "network/config/configuration.hpp"
#include "tools/local_cluster/process.hpp"

namespace paxledger::local_cluster {

inline constexpr const char* kEtcdProgram = "paxledger-etcd";
inline constexpr const char* kEtcdBuildCommand = "make etcd";

// Where clients find the front of a node; empty if it has none.
[[nodiscard]] std::string etcd_url(const config::Configuration& configuration, NodeId node);

// Returns the URLs of all fronts, except for loopback addresses of other machines.
[[nodiscard]] std::vector<std::string> etcd_urls(const config::Configuration& configuration);

// Returns the states of the fronts of this machine. One without a pid file, such as a service, runs
// if its port is open.
[[nodiscard]] std::map<NodeId, ProcessState> front_states(
    const config::Configuration& configuration);

// Has no state of its own. Precondition of all methods: no other command starts or stops fronts.
struct EtcdFronts {
  const config::Configuration& configuration;
  std::filesystem::path program;  // if empty, the one next to the running executable or on PATH
  bool die_with_parent = false;
  std::function<void(const std::string&)> tell;
  std::function<Result<void>()> sleep;  // for a moment; an error ends the wait

  // Starts those that do not run, and waits until they listen. With `anew`, it replaces those that
  // run, one after the other, and stops those that the configuration no longer names. Errors name
  // every front with a problem: io, configuration (no credentials for this cluster).
  [[nodiscard]] Result<void> start(bool anew) const;
  // Stops all, also those that the configuration no longer names: SIGTERM, and SIGKILL after 10 s,
  // or at once with `kill`. Errors: io.
  [[nodiscard]] Result<void> stop(bool kill) const;
};

}  // namespace paxledger::local_cluster
