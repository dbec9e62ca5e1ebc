// The rolling restart. It has two passes. The first one restarts the nodes that the cluster cannot
// count on, so that it can spare the healthy ones afterwards. The second one takes all nodes in the
// order of the file, restarts each that is left, and ends at the first that does not get ready.
//
// A failure of the first pass is only a warning, because such a node may need the others to apply a
// changed cluster.yaml first.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "operations/health/node_report.hpp"
#include "operations/local_cluster/nodes/node_starter.hpp"

namespace paxledger::local_cluster {

// Waits briefly until the cluster can spare each of `nodes`. Returns why not, or an empty text.
[[nodiscard]] Result<std::string> await_reserve(const Context& context, const NodeProbe& probe,
                                                const std::vector<NodeId>& nodes);

// Errors: bad_request, if the files of half of the nodes or more were deleted, on any machine.
[[nodiscard]] Result<void> check_survives_restart(const config::Configuration& configuration,
                                                  const std::vector<health::NodeReport>& reports);

// Invariants:
//  1. A node leaves `left_` right before it is stopped, and never returns.
//  2. A healthy node is stopped only after the one before it is ready.
class RollingRestart {
 public:
  // `reports` are those of all nodes before the restart. `timeout` counts for each node.
  RollingRestart(const Context& context, NodeProcesses& processes, NodeStarter starter,
                 std::vector<health::NodeReport> reports, Duration timeout)
      : context_(context),
        processes_(processes),
        probe_(context, processes),
        starter_(std::move(starter)),
        reports_(std::move(reports)),
        timeout_(timeout) {}

  // Warns if writes will stop. Precondition: the caller holds control.lock.
  [[nodiscard]] Result<void> run(const std::vector<NodeId>& nodes);
  // Adds the status before the restart, and the nodes that were left alone, to an error of run().
  [[nodiscard]] Error explain(Error error) const;

 private:
  [[nodiscard]] Result<void> restart_unhealthy();
  // Stops a node, starts it again, and waits until it answers.
  [[nodiscard]] Result<void> replace(NodeId node);
  [[nodiscard]] Result<void> await_ready(NodeId node) const;

  const Context& context_;
  NodeProcesses& processes_;
  NodeProbe probe_;
  NodeStarter starter_;
  std::vector<health::NodeReport> reports_;
  Duration timeout_;
  std::vector<NodeId> left_;  // not restarted yet
};

}  // namespace paxledger::local_cluster
