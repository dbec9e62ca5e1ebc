// The names of nodes in a fault. The command line, schedules and the methods of Python's clusters,
// live or simulated, all resolve them here.
//
//   name := id | site | "all" | "leader" | "follower" | "random"
//
// The last three are roles: the node that has one is known only when the fault is injected.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "network/config/sites.hpp"

namespace paxledger::local_cluster {

struct NamedNodes {
  std::string name;  // as it was written, but the id for a role
  std::vector<NodeId> nodes;
  bool is_group = false;  // a site or "all", even if that has only one node
};

// What the names mean in one cluster.
struct NodeNames {
  std::vector<NodeId> nodes;  // empty if they are unknown; then every id is accepted
  config::Sites sites;
  std::function<Result<NodeId>()> find_leader;
  // Returns the nodes that "follower" and "random" may stand for.
  std::function<Result<std::vector<NodeId>>()> find_running;
  // Returns one of the candidates, of which there is at least one.
  std::function<NodeId(const std::vector<NodeId>&)> draw;

  // Whether it means the ZeroMQ front, which the faults of processes also take. A site of that name
  // comes first.
  [[nodiscard]] bool names_front(const std::string& name) const;

  // Neither asks the cluster. The second refuses a site and "all". Errors: configuration.
  [[nodiscard]] Result<void> check(const std::string& name) const;
  [[nodiscard]] Result<void> check_single(const std::string& name) const;

  // Returns the nodes of each name. "follower" and "random" avoid the ids among the names, and the
  // nodes of earlier roles. Errors: configuration; bad_request (no node is left); those of the
  // functions above.
  [[nodiscard]] Result<std::vector<NamedNodes>> resolve(
      const std::vector<std::string>& names) const;
  [[nodiscard]] Result<NodeId> resolve_single(const std::string& name) const;
};

}  // namespace paxledger::local_cluster
