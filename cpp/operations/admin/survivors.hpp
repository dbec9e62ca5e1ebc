// Finds out what is left of a cluster that does not serve, and whether anything is better than a
// recovery from the files of this machine.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "operations/admin/connection.hpp"
#include "operations/local_cluster/local_cluster.hpp"

namespace paxledger::admin {

// Reads the configuration again, since the list of nodes may change during a wait.
using Connect = std::function<Result<Connection>()>;

// A node that is left.
struct Survivor {
  NodeId node;
  bool is_here = false;
  bool runs = false;
  // The node votes, or may soon. For a node that does not run, its blocks decide.
  bool votes = false;
  bool repairs = false;
  bool disk_full = false;
  std::uint64_t height = 0;
  std::uint64_t epoch = 0;
  std::size_t voters = 0;
  std::vector<std::string> warnings;
};

// Returns the nodes that answer, and those of this machine that have files. Errors: bad_request, if
// the cluster serves, or a node of this machine answers that this program cannot stop; io, since
// files that cannot be read may hold the longest history.
[[nodiscard]] Result<std::vector<Survivor>> find_survivors(const Connect& connect);

// Returns the survivors, the highest first, once it is clear that they form no majority. Starts
// nodes only if they could form one. Errors: those of find_survivors(); bad_request.
[[nodiscard]] Result<std::vector<Survivor>> rule_out_majority(const Connect& connect,
                                                              local_cluster::LocalCluster& cluster);

// Refuses if a running node has more than the files of this machine, which end at `height`.
[[nodiscard]] Result<void> rule_out_newer_state(const std::vector<Survivor>& survivors,
                                                Height height);

}  // namespace paxledger::admin
