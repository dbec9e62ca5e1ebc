// The etcd fronts of a cluster.yaml that are processes of this machine.
//
// The front of node N is the companion etcd-N. It is a client of all nodes, so it runs on while its
// own node is down.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "network/config/configuration.hpp"
#include "operations/local_cluster/companions/companion.hpp"
#include "operations/local_cluster/process.hpp"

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

// Errors of its `describe`: io (the program is not built), configuration (no credentials for this
// cluster, or a variable ETCD_* that asks for a protection).
[[nodiscard]] CompanionKind etcd_front_kind();

}  // namespace paxledger::local_cluster
