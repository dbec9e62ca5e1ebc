// Controls the nodes of a cluster.yaml that are processes of this machine, which is usually all.
//
// The data directory has, for each node N: node-N/, node-N.pid (process.hpp), node-N.settings
// (edits/records.hpp), node-N.log, and node-N.never-started until the node is initialized
// (start_plan.hpp). It also has faults.json, and the roster (edits/roster.hpp). The nodes outlive
// the LocalCluster: another one, in this process or in another, finds them again. What starts or
// stops all nodes does so with their companions too (companions/companion.hpp).
//
// Each call that starts nodes reads the file again, so configuration() may change with it.
//
// This class is the interface. The work is done by parts, none of which refers to it:
//
//   Control (edits/)          one command that holds the lock, and applies the file
//     Resize, RollingRestart  the change of the voters, and the restart of one node after another
//     NodeStarter (nodes/)    the start of nodes
//   Shutdown                  the stop of all processes
//   Companions (companions/)  the fronts and the mirror
//   NodeProbe, NodeProcesses  the questions to the nodes, and their processes
//   supervision/              the parent of each process, which starts it again after a crash
//   Context                   the configuration and the options
//
// Threads: one at a time.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "network/config/configuration.hpp"
#include "operations/local_cluster/companions/companion.hpp"
#include "operations/local_cluster/companions/etcd_front.hpp"
#include "operations/local_cluster/context.hpp"
#include "operations/local_cluster/fault_record.hpp"
#include "operations/local_cluster/move_lead.hpp"
#include "operations/local_cluster/nodes/node_probe.hpp"
#include "operations/local_cluster/nodes/node_processes.hpp"
#include "operations/local_cluster/options.hpp"

namespace paxledger::local_cluster {

class LocalCluster {
 public:
  // Precondition: `configuration` has the overrides of the options (edits/overrides.hpp).
  explicit LocalCluster(config::Configuration configuration, Options options = {});
  LocalCluster(const LocalCluster&) = delete;
  LocalCluster& operator=(const LocalCluster&) = delete;

  [[nodiscard]] const config::Configuration& configuration() const {
    return context_.configuration();
  }

  // Starts every node of this machine that does not run, and waits until they are ready. It makes
  // the nodes that are new in the file voters, unless the restarts for that would stop the writes.
  // Errors name every node with a problem: io (nodes ended, or lost their data), no_quorum (not
  // ready within `timeout`), bad_request (nodes of another cluster or folder answer), configuration
  // (all data is missing, or a running process lacks an override or an edit).
  [[nodiscard]] Result<void> up(Duration timeout, const UpOptions& options = {});
  // Does the same, but applies all edits, or fails. Processes with other settings stop at the same
  // time, so this also works for a cluster that cannot serve with those.
  [[nodiscard]] Result<void> apply(Duration timeout);
  // Stops every node and clears all faults. Returns how many nodes ran. Errors: those of
  // check_stop_loses_nothing(); io; bad_request, if foreign nodes run on.
  [[nodiscard]] Result<std::size_t> down(DataLoss loss);
  // Errors: bad_request, if the files of half of the nodes or more were deleted while they run; io,
  // if a companion has the only copy of messages that the cluster does not take.
  [[nodiscard]] Result<void> check_stop_loses_nothing();
  // Cleans up: stops every node without a lock or a check. It sends SIGTERM, and SIGKILL after
  // 10 s, or at once with `kill`.
  [[nodiscard]] Result<void> end_all(bool kill);

  // Starts one node as up() does, and waits until it answers.
  [[nodiscard]] Result<void> start(NodeId node);
  // Stopping a stopped node is not an error. This call, restart(), halt() and kill() fail with
  // bad_request for a node that may have the last copy of the data (deleted_nodes.hpp).
  [[nodiscard]] Result<void> stop(NodeId node);
  [[nodiscard]] Result<void> restart(NodeId node);
  // Restarts all nodes, each once the one before is ready, and stopped or unhealthy ones first. It
  // warns if writes will stop. Before that, it adds and removes nodes as the file says. Errors:
  // configuration, if the file cannot be applied; io and no_quorum, which name the nodes that were
  // left alone.
  [[nodiscard]] Result<void> restart_all(Duration timeout, const RestartOptions& options);
  // Stops a node as a fault: heal() starts it again.
  [[nodiscard]] Result<void> halt(NodeId node);
  // SIGKILL. heal() starts the node again.
  [[nodiscard]] Result<void> kill(NodeId node);
  [[nodiscard]] Result<void> pause(NodeId node);
  [[nodiscard]] Result<void> resume(NodeId node);
  // Removes the directory of a stopped node.
  [[nodiscard]] Result<void> wipe(NodeId node);

  // The next four take a kind that holds messages, such as zeromq_front_kind(). Errors:
  // configuration, if this machine has none of that kind.
  // Sends SIGKILL, SIGTERM, SIGSTOP or SIGCONT, and waits for the effect. heal() undoes it.
  [[nodiscard]] Result<void> signal_companion(const CompanionKind& kind, int number);
  // Starts or resumes it, and waits until it serves.
  [[nodiscard]] Result<void> start_companion(const CompanionKind& kind, Duration timeout);
  // Reloads it, or replaces it if only a new process can take over the file.
  [[nodiscard]] Result<void> restart_companion(const CompanionKind& kind, Duration timeout,
                                               const RestartOptions& options);
  [[nodiscard]] ProcessState companion_state(const CompanionKind& kind);

  // Lets a node vote, or ends that. Errors: no_quorum, with the reason, once `timeout` ends.
  [[nodiscard]] Result<void> set_vote(NodeId node, bool votes, Duration timeout);
  // Lets a node lead, wherever it runs. Errors: those of move_lead(), but no_quorum for a node that
  // cannot lead now, as in set_vote().
  [[nodiscard]] Result<MovedLead> lead(NodeId node, Duration timeout);

  // Replaces the faults of links, at the same time, also on other machines. A node of this machine
  // that does not run gets them when it is started or resumed. Returns the first error, e.g.
  // unauthorized without `fault_injection: true`.
  [[nodiscard]] Result<void> inject(const std::vector<LinkFaultSetting>& faults);
  // Clears the faults of all links, resumes paused nodes, starts killed ones, and waits until all
  // running nodes are ready. Errors name everything that could not be healed. Nodes that were
  // started otherwise, e.g. as services, have their links cleared, too.
  [[nodiscard]] Result<void> heal(Duration timeout);
  [[nodiscard]] Result<FaultRecord> faults() const;

  // A foreign node is one that no LocalCluster has started, such as a service. It is left alone: a
  // call that would stop, signal or wipe it fails with bad_request. nodes/node_processes.hpp and
  // nodes/node_probe.hpp describe these.
  [[nodiscard]] bool is_foreign(NodeId node) const { return processes_.is_foreign(node); }
  [[nodiscard]] std::vector<NodeId> foreign_nodes() const { return processes_.foreign_nodes(); }
  [[nodiscard]] ProcessState state_of(NodeId node) const { return processes_.state_of(node); }
  [[nodiscard]] std::vector<ProcessStatus> processes() const { return processes_.all(); }
  [[nodiscard]] ProcessStatus process(NodeId node) const { return processes_.status(node); }
  [[nodiscard]] bool is_running() const { return processes_.is_running(); }
  [[nodiscard]] bool is_supervised(NodeId node) const { return processes_.is_supervised(node); }
  [[nodiscard]] bool has_child() const { return processes_.has_child(); }
  [[nodiscard]] client::NodeStatus newest_status() const { return probe_.newest_status(); }

 private:
  // Sends an admin request about faults, e.g. {"heal": true}.
  client::Outcome send_fault(client::Client& client, NodeId node,
                             const std::string& argument) const;
  [[nodiscard]] Result<void> heal_companion(const CompanionKind& kind, Duration timeout);

  Context context_;
  NodeProcesses processes_;
  NodeProbe probe_;
};

}  // namespace paxledger::local_cluster
