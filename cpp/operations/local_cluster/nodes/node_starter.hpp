// Starts nodes by the rules of start_plan.hpp, and waits for them.
#pragma once

#include <set>
#include <utility>
#include <vector>

#include "operations/local_cluster/nodes/node_probe.hpp"
#include "operations/local_cluster/nodes/node_processes.hpp"

namespace paxledger::local_cluster {

// Precondition of all methods: the caller holds control.lock.
//
// Invariants:
//  1. A node with an empty directory gets --initialise only if it has never voted.
//  2. A cluster that has run begins empty only with Options::may_start_empty.
class NodeStarter {
 public:
  // `joining` are new in the file, and no voters yet.
  NodeStarter(const Context& context, NodeProcesses& processes, std::vector<NodeId> joining)
      : context_(context),
        processes_(processes),
        probe_(context, processes),
        joining_(std::move(joining)) {}

  // Starts those of `nodes` that do not run, and waits. Errors: as for LocalCluster::up().
  [[nodiscard]] Result<void> start_all(const std::vector<NodeId>& nodes, Need need,
                                       Duration timeout);
  // Starts one node unless it runs, and waits until it answers.
  [[nodiscard]] Result<void> start(NodeId node);

 private:
  [[nodiscard]] Result<StartPlan> plan(const std::set<NodeId>& wanted) const;
  // Nodes that run are not recorded as killed any more.
  [[nodiscard]] Result<void> record_running() const;
  [[nodiscard]] const config::Configuration& configuration() const {
    return context_.configuration();
  }

  const Context& context_;
  NodeProcesses& processes_;
  NodeProbe probe_;
  std::vector<NodeId> joining_;
};

}  // namespace paxledger::local_cluster
