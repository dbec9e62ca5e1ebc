// Decides which nodes are started, and how.
//
// A node with an empty directory is either new or has lost its disk. A new node founds the cluster
// and votes at once. A node that lost its disk must not: it would vote as if it had never voted. So
// the first `up` of a cluster writes, before it starts any node, one file for each node:
//
//   <data_dir>/node-N.never-started := "node N of cluster NAME has never started" LF
//
// The node removes it, durably, before it initializes its directory (storage::DataDirectory). While
// the file exists, the node has never voted. Without it, an empty directory means a lost disk: the
// node fetches the history, and the leader makes it a voter again.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "client/transport/node_status.hpp"
#include "disk/storage/directory.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::local_cluster {

// What a node has before it is started.
struct NodeData {
  NodeId node;
  bool runs = false;
  bool has_data = false;
  bool uninitialized = false;  // known to have never voted
  bool is_joining = false;     // new in the file, so it has no votes to remember
};
// Returns nothing if the identity is missing or damaged.
[[nodiscard]] std::optional<storage::Identity> read_identity(
    const config::Configuration& configuration, NodeId node);
[[nodiscard]] std::vector<NodeData> inspect_data(const config::Configuration& configuration,
                                                 const std::set<NodeId>& running);

// Marks all nodes of this machine as uninitialized; durable when it returns. Precondition: the
// cluster is new. Errors: io.
[[nodiscard]] Result<void> mark_uninitialized(const config::Configuration& configuration);

// Invariants:
//  1. A node gets --initialise only if it never voted: it is marked, or the whole cluster is new.
//  2. Another node without data is started only if the cluster serves, or a majority has kept its
//     data. Otherwise it is lost: nobody could make it a voter again.
//  3. A joining node is always started, and is not counted for that majority.
struct StartPlan {
  struct Step {
    NodeId node;
    bool founds = false;    // --initialise
    bool has_data = false;  // or it runs without a history at first
  };
  std::vector<Step> steps;
  bool is_new = false;       // no node has data or runs
  std::vector<NodeId> lost;  // have no data, and are not started
  std::size_t kept = 0;      // nodes that remember their votes
  std::size_t members = 0;   // nodes that are not joining

  // Why lost nodes are not started, and what to do; empty if there are none.
  [[nodiscard]] std::string problem(const config::Configuration& configuration) const;
};
// The plan for the nodes `wanted`. `serves`: the voters, whichever they are, have a majority now.
[[nodiscard]] StartPlan plan_start(const std::vector<NodeData>& nodes,
                                   const std::set<NodeId>& wanted, bool serves = false);

// Decides whether a cluster without any data may begin empty, although nobody has said that it is
// new. Errors: configuration, if it has run before, or if that is unknown.
[[nodiscard]] Result<void> check_never_ran(const config::Configuration& configuration);

// Records that the cluster has run, if a node of this machine has data.
void record_run_if_any_data(const config::Configuration& configuration);

// Whether a node that is started now understands one that runs, whose `status` this is. Errors:
// configuration.
[[nodiscard]] Result<void> check_peer_protocol(NodeId node, const client::NodeStatus& status);

// "node 2", "nodes 2, 3".
[[nodiscard]] std::string names(const std::vector<NodeId>& nodes);

}  // namespace paxledger::local_cluster
