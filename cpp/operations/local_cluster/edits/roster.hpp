// The nodes that a cluster on one machine has, in contrast to those that its file names now.
//
// The voters alone cannot tell a new node from one that somebody has removed from them, and the
// file no longer has the address of a node that is to leave. So data_dir/roster keeps both:
//
//   roster := "# awaiting a vote:" { SP id }* LF yaml      yaml: a cluster.yaml with all the nodes
//
// The roster is written before the step that it announces, so the next command can finish a change
// that was interrupted, and also the opposite one (docs/decisions/0116).
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::local_cluster {

// Invariants:
//  1. No node of `leaving` is in the file.
//  2. A node is in `owed` from before its first start until it votes, and from before a smaller
//     file takes its vote until it has left. So no other node ever gets a vote from the file.
struct Roster {
  std::vector<config::NodeEntry> leaving;  // The cluster has them, and the file does not.
  std::set<NodeId> owed;                   // the nodes that get a vote if the file names them

  [[nodiscard]] std::vector<NodeId> leaving_ids() const;
  // Returns the nodes of the file that are to get a vote.
  [[nodiscard]] std::vector<NodeId> joining() const;
};

// Compares the stored roster with the file, and writes nothing. For a folder without a roster, it
// goes by the files of the nodes. Returns nothing if the file does not decide on the nodes: some
// are on other machines, the cluster replicates their list, or the data is another cluster's.
[[nodiscard]] std::optional<Roster> read_roster(const config::Configuration& file);

// Stores the roster durably. `cluster` may have the leaving nodes too. Errors: io.
[[nodiscard]] Result<void> write_roster(const config::Configuration& cluster, const Roster& roster);

}  // namespace paxledger::local_cluster
