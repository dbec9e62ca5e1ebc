// The processes of the nodes of this machine: finds, launches, signals and ends them.
#pragma once

#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operations/local_cluster/context.hpp"
#include "operations/local_cluster/fault_record.hpp"
#include "operations/local_cluster/start_plan.hpp"

namespace paxledger::local_cluster {

struct ProcessStatus {
  NodeId node;
  ProcessState state = ProcessState::stopped;
  pid_t pid = 0;          // 0 if stopped
  bool stopping = false;  // it was told to end
};

[[nodiscard]] std::filesystem::path node_pid_file(const config::Configuration& configuration,
                                                  NodeId node);
[[nodiscard]] std::filesystem::path node_log_file(const config::Configuration& configuration,
                                                  NodeId node);

// A foreign node is one that somebody else runs: systemd, a container, or a person.
//
// Invariants:
//  1. Only processes that launch() has started, in any program, are signalled, and only if their
//     data belongs to the cluster that the configuration names.
//  2. A node gets --initialise only if its directory is empty.
class NodeProcesses {
 public:
  explicit NodeProcesses(const Context& context)
      : context_(context), children_(*context.options().children) {}

  // A foreign node counts as stopped in the next three, and as running in state_of().
  [[nodiscard]] ProcessStatus status(NodeId node) const;
  [[nodiscard]] std::vector<ProcessStatus> all() const;
  // Whether a process of a node runs and was not told to end, or is about to be restarted.
  [[nodiscard]] bool is_running() const;
  [[nodiscard]] ProcessState state_of(NodeId node) const;
  // Whether a supervisor would start the node again after a crash, or is about to.
  [[nodiscard]] bool is_supervised(NodeId node) const;
  // Whether other programs can find the process of this node.
  [[nodiscard]] bool is_recorded(NodeId node) const { return find_recorded(node).has_value(); }
  // Whether a node runs that dies with this process.
  [[nodiscard]] bool has_child() const;
  // Returns the nodes of this machine, with those that run although the file lacks them.
  [[nodiscard]] std::vector<NodeId> own_nodes() const;

  [[nodiscard]] bool is_foreign(NodeId node) const;
  [[nodiscard]] std::vector<NodeId> foreign_nodes() const;
  // Errors: bad_request.
  [[nodiscard]] Result<void> check_not_foreign(std::vector<NodeId> nodes) const;
  // Errors: bad_request, if the node's data is of another cluster.
  [[nodiscard]] Result<void> check_identity(NodeId node) const;

  // Starts the process with the faults of its links, and does not wait for it.
  [[nodiscard]] Result<void> launch(const StartPlan::Step& step, const FaultRecord& record);
  // Returns a text for each launched process that has ended since the last call: how it ended, and
  // what it wrote last. Their start has failed, so they stay down.
  std::vector<std::string> take_ended();
  // Makes take_ended() pass over those that have ended until now.
  void forget_ended();
  // Returns a text for each launched process that other programs cannot find.
  [[nodiscard]] std::vector<std::string> unrecorded() const;

  // SIGTERM and SIGKILL go to a node only after its supervisor has ended.
  [[nodiscard]] Result<void> signal(NodeId node, int number);
  // Sends SIGTERM, and SIGKILL after 10 s, or at once with `kill`. Stopped nodes are no error.
  [[nodiscard]] Result<void> end(const std::set<NodeId>& nodes, bool kill);
  // Waits for a node that was told to end, e.g. by a call that was interrupted.
  [[nodiscard]] Result<void> finish_stop(NodeId node);

 private:
  // Returns whether the node had one.
  [[nodiscard]] Result<bool> dismiss_supervisor_of(NodeId node) const;
  // The process of a node, unless it has ended.
  [[nodiscard]] std::optional<Process> find_process(NodeId node) const;
  // The same, by what other programs can see too.
  [[nodiscard]] std::optional<Process> find_recorded(NodeId node) const;
  [[nodiscard]] const config::Configuration& configuration() const {
    return context_.configuration();
  }

  const Context& context_;
  Children& children_;
};

}  // namespace paxledger::local_cluster
