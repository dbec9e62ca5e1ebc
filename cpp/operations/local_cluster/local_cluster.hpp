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
// Threads: one at a time.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "client/transport/client.hpp"
#include "network/config/configuration.hpp"
#include "network/config/settings.hpp"
#include "operations/health/bus/held_messages.hpp"
#include "operations/health/node_report.hpp"
#include "operations/local_cluster/companions/etcd_front.hpp"
#include "operations/local_cluster/fault_record.hpp"
#include "operations/local_cluster/move_lead.hpp"
#include "operations/local_cluster/process.hpp"
#include "operations/local_cluster/start_plan.hpp"

namespace paxledger::local_cluster {

class Supervisor;
struct Survey;

struct ProcessStatus {
  NodeId node;
  ProcessState state = ProcessState::stopped;
  pid_t pid = 0;          // 0 if stopped
  bool stopping = false;  // it was told to end
};

// Errors: configuration, if cluster.yaml has no such node, or it is on another machine.
[[nodiscard]] Result<void> check_node(const config::Configuration& configuration, NodeId node);

// Invariants:
//  1. Only processes that a LocalCluster has started are signalled, and only if their data belongs
//     to the cluster that the configuration names.
//  2. A node with an empty directory gets --initialise only if it has never voted.
//  3. A cluster that has run begins empty only if the caller says that it is new.
class LocalCluster {
 public:
  // Called with a line of text for people who wait.
  using Progress = std::function<void(const std::string&)>;

  // daemon: the paxledgerd to start; if empty, the one next to the running executable or on PATH.
  LocalCluster(config::Configuration configuration, std::filesystem::path daemon,
               Progress progress = {});
  ~LocalCluster();

  // Every wait calls this about every 10 ms. Once it returns true, the call ends with the error
  // shutting_down.
  void interrupt_when(std::function<bool()> interrupted) { interrupted_ = std::move(interrupted); }
  // Called for each process that is started.
  void on_spawn(std::function<void(NodeId, pid_t)> spawned) { spawned_ = std::move(spawned); }
  // Whether nodes that are started from now on are killed when this process ends.
  void die_with_this_process(bool wanted) { die_with_parent_ = wanted; }
  // Keeps up() from starting fronts and the mirror, for a cluster that must not have clients yet.
  void leave_out_fronts() { has_fronts_ = false; }
  // Whether up() may restart running nodes in order to add new ones.
  void allow_restarts(bool allowed) { may_restart_ = allowed; }
  // Makes down(), restart_all() and restart_zeromq() fail with `io` rather than end a ZeroMQ front
  // that holds messages which the cluster does not take. apply() never ends such a front.
  void protect_held_messages() { protects_messages_ = true; }
  // Whether each start counts as that of a new cluster, as `is_new` of up() does.
  void allow_empty_start(bool allowed) { may_start_empty_ = allowed; }
  // Called, in place of `progress`, for each edit that does not take effect.
  void on_warning(Progress warned) { warned_ = std::move(warned); }
  // Sets values that take precedence over those of the file, which is never written. Errors:
  // configuration.
  [[nodiscard]] Result<void> override_settings(config::Settings settings);
  // Counts until the file is read again.
  void assume(config::Configuration configuration) { configuration_ = std::move(configuration); }

  [[nodiscard]] const config::Configuration& configuration() const { return configuration_; }

  // Starts every node of this machine that does not run, and waits until they are ready. `is_new`:
  // without any data, an empty cluster begins. Errors name every node with a problem: io (nodes
  // ended, or lost their data), no_quorum (not ready within `timeout`), bad_request (nodes of
  // another cluster or folder answer), configuration (all data is missing, or a running node lacks
  // an override). It makes the nodes that are new in the file voters, unless the restarts for that
  // would stop the writes. It warns of all edits that running processes do not have.
  [[nodiscard]] Result<void> up(Duration timeout, bool is_new = false);
  // Does the same, but applies all edits, or fails. Processes with other settings stop at the same
  // time, so this also works for a cluster that cannot serve with those.
  [[nodiscard]] Result<void> apply(Duration timeout);
  // Stops every node and clears all faults. Returns how many nodes ran. Errors: io; bad_request, if
  // foreign nodes run on.
  [[nodiscard]] Result<std::size_t> down();
  // Stops every node, without down()'s lock: SIGTERM, and SIGKILL after 10 s, or at once with
  // `kill`.
  [[nodiscard]] Result<void> end_all(bool kill);

  // Starts one node as up() does, and waits until it answers.
  [[nodiscard]] Result<void> start(NodeId node);
  // Stopping a stopped node is not an error.
  [[nodiscard]] Result<void> stop(NodeId node);
  [[nodiscard]] Result<void> restart(NodeId node);
  // Restarts all nodes, each once the one before is ready, and stopped or unhealthy ones first. It
  // warns if writes will stop. Before that, it adds and removes nodes as the file says. Errors:
  // configuration, if the file cannot be applied; io and no_quorum, which name the nodes that were
  // left alone.
  [[nodiscard]] Result<void> restart_all(Duration timeout);
  // Stops a node as a fault: heal() starts it again.
  [[nodiscard]] Result<void> halt(NodeId node);
  // SIGKILL. heal() starts the node again.
  [[nodiscard]] Result<void> kill(NodeId node);
  [[nodiscard]] Result<void> pause(NodeId node);
  [[nodiscard]] Result<void> resume(NodeId node);
  // Removes the directory of a stopped node.
  [[nodiscard]] Result<void> wipe(NodeId node);

  // Methods for the ZeroMQ front alone. Errors: configuration, if this machine has none.
  // Sends SIGKILL, SIGTERM, SIGSTOP or SIGCONT, and waits for the effect. heal() undoes it.
  [[nodiscard]] Result<void> signal_zeromq(int number);
  // Starts or resumes it, and waits until it serves.
  [[nodiscard]] Result<void> start_zeromq(Duration timeout);
  // The old process ends only after the new one serves.
  [[nodiscard]] Result<void> restart_zeromq(Duration timeout);
  [[nodiscard]] ProcessState zeromq_state() const;
  [[nodiscard]] pid_t zeromq_pid() const;  // 0 if it is stopped
  // Returns what has ended with the fronts that this object has stopped or replaced. The warning
  // is that of the last attempt.
  [[nodiscard]] const health::Losses& losses() const { return losses_; }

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
  // call that would stop, signal or wipe it fails with bad_request.
  [[nodiscard]] bool is_foreign(NodeId node) const;
  [[nodiscard]] std::vector<NodeId> foreign_nodes() const;
  // A foreign node counts as running here, but not in the next three.
  [[nodiscard]] ProcessState state_of(NodeId node) const;
  [[nodiscard]] std::vector<ProcessStatus> processes() const;
  [[nodiscard]] ProcessStatus process(NodeId node) const;
  // Whether a process of a node runs, and was not told to end.
  [[nodiscard]] bool is_running() const;
  // Whether a node runs that dies with this process.
  [[nodiscard]] bool has_child() const;
  // Returns the status of the node of this machine that knows the newest voters; a ready one if
  // possible. It is empty if none answers.
  [[nodiscard]] client::NodeStatus newest_status() const;

  [[nodiscard]] std::filesystem::path pid_file(NodeId node) const;
  [[nodiscard]] std::filesystem::path log_file(NodeId node) const;

 private:
  // A process that this object has started.
  struct Started {
    NodeId node;
    Process process;
    std::uintmax_t log_begin = 0;  // where its lines begin in the log
  };
  enum class Need {
    answer,  // to a question for the status
    ready,   // a linearizable read: the node knows the leader and has all decided blocks
  };

  // What a call does about an edit that cannot be applied.
  enum class Unapplied : std::uint8_t { warn, fail };

  // --- Edits of the file (local_cluster_edits.cpp). The second half needs the lock. ---
  [[nodiscard]] Result<config::Configuration> with_overrides(config::Configuration file) const;
  // Errors: configuration, if a running node may lack an override.
  [[nodiscard]] Result<void> check_overrides_count() const;
  // Reads the file again, and takes on the configuration of the survey.
  Result<void> survey_file(Survey& survey);
  // Takes the lock, and surveys the file.
  [[nodiscard]] Result<ControlLock> take_control(Survey& survey,
                                                 Unapplied unapplied = Unapplied::warn);
  [[nodiscard]] std::vector<NodeId> nodes_to_start(const Survey& survey) const;
  // Returns the nodes that run or vote although the file lacks them.
  [[nodiscard]] std::vector<NodeId> surplus_nodes(const Survey& survey) const;
  // Returns the nodes of this machine, with those that run although the file lacks them.
  [[nodiscard]] std::vector<NodeId> own_nodes() const;
  void warn_of_unapplied_edits(const Survey& survey) const;

  // Stores the roster. This must precede the first start of a new node.
  void announce(const Survey& survey) const;
  // Starts nodes and companions, and gives the new nodes their votes.
  Result<void> bring_up(Survey& survey, Duration timeout, bool is_new, Unapplied unapplied);
  Result<void> stop_outdated(Survey& survey);
  // Applies the edits of `nodes`.
  Result<void> change_nodes(Survey& survey, Duration timeout);
  // With Unapplied::fail, it also restarts nodes that the cluster cannot spare.
  Result<void> grow(Survey& survey, Duration timeout, Unapplied unapplied);
  Result<void> shrink(Survey& survey, Duration timeout);
  Result<void> take_votes(Survey& survey, const std::vector<NodeId>& leaving, Duration timeout);
  // Stops nodes for good. Precondition: they do not vote.
  Result<void> retire(Survey& survey, const std::vector<NodeId>& nodes);
  // Retires those of `nodes` that are leaving and do not vote.
  Result<void> retire_spare(Survey& survey, std::vector<NodeId> nodes);

  // --- Processes ---
  // The process of a node, unless it has ended.
  [[nodiscard]] std::optional<Process> find_process(NodeId node) const;
  // The same, by what other commands can see too.
  [[nodiscard]] std::optional<Process> find_recorded(NodeId node) const;
  // Waits until each of the running `nodes` fulfils the need. After `timeout_for_all`, one node
  // is enough. Errors: no_quorum, bad_request (nodes of another cluster answer).
  Result<void> wait_for(const std::vector<NodeId>& nodes, Need need, Duration timeout,
                        Duration timeout_for_all);
  [[nodiscard]] Result<ControlLock> lock(const char* file, bool wait = false) const;
  // Changes the record of faults, which other processes change too.
  Result<void> change_faults(const std::function<void(FaultRecord&)>& change) const;
  // Nodes that run are not recorded as killed any more.
  Result<void> record_running() const;
  [[nodiscard]] Result<StartPlan> plan(const std::set<NodeId>& wanted, bool is_new) const;
  // Whether the cluster serves, and this node is not among its voters.
  [[nodiscard]] bool is_spare(client::Client& client, NodeId node) const;
  // Waits briefly if the cluster version is about to rise. A node that the caller stops right after
  // the start would otherwise hold it back.
  void wait_for_version() const;
  // Whether a majority of the nodes, wherever they are, answers.
  [[nodiscard]] bool has_majority() const;
  // What a node that answers says against it; empty if nothing does.
  [[nodiscard]] std::string why_not_new() const;
  Result<void> launch(const StartPlan::Step& step, const FaultRecord& record);
  // Starts what does not run of `nodes`, and waits. Precondition: lock() is held.
  Result<void> start_all(const std::vector<NodeId>& nodes, Need need, Duration timeout,
                         bool is_new = false);
  // Stops a node and starts it again. Precondition: lock() is held.
  Result<void> replace(NodeId node);
  // restart_nodes() and restart_unhealthy() remove each node that they restart from `left`.
  Result<void> restart_nodes(const std::vector<health::NodeReport>& reports,
                             std::vector<NodeId>& left, Duration timeout);
  Result<void> restart_unhealthy(const std::vector<health::NodeReport>& reports,
                                 std::vector<NodeId>& left, Duration timeout);
  // Waits briefly until the cluster can spare each of `nodes`. Returns why not, or an empty text.
  [[nodiscard]] Result<std::string> await_reserve(const std::vector<NodeId>& nodes) const;
  // Returns a report for each node of the configuration.
  [[nodiscard]] Result<std::vector<health::NodeReport>> ask_nodes() const;
  // As end_all(), for these nodes and no fronts.
  Result<void> end(const std::set<NodeId>& nodes, bool kill);
  Result<void> end_orphans(bool kill);
  // The rest of down(): the processes that pid files name. Returns how many nodes ran.
  Result<std::size_t> end_recorded();
  [[nodiscard]] Supervisor companions() const;
  [[nodiscard]] Supervisor companions_but_zeromq() const;
  [[nodiscard]] Supervisor companions(std::vector<CompanionKind> kinds) const;
  Result<void> heal_zeromq(Duration timeout);
  // Waits until the ZeroMQ front has stored what it holds. Errors: io, if it cannot.
  Result<void> check_zeromq_can_end();
  // Runs a step that ends the ZeroMQ front, and returns a warning if messages have ended with it.
  [[nodiscard]] std::string count_losses_of(const std::function<void()>& step);
  // Precondition: lock() is held.
  Result<void> replace_zeromq(Duration timeout);
  // Waits for a node that was told to end, e.g. by a stop() that was interrupted.
  Result<void> finish_stop(NodeId node);
  // Which processes of this object have ended since the last call, how, and what they wrote last.
  std::vector<std::string> take_ended();
  Result<void> signal(NodeId node, int number);
  Result<void> check_not_foreign(std::vector<NodeId> nodes) const;
  // Errors: bad_request, if the node's data is of another cluster.
  Result<void> check_identity(NodeId node) const;
  // Sends an admin request about faults, e.g. {"heal": true}.
  client::Outcome send_fault(client::Client& client, NodeId node,
                             const std::string& argument) const;

  [[nodiscard]] std::filesystem::path fault_file() const;
  [[nodiscard]] Result<std::unique_ptr<client::Client>> connect() const;
  [[nodiscard]] client::CallOptions call_to(NodeId node) const;
  void tell(const std::string& line) const;
  void warn(const std::string& text) const;
  // Errors: shutting_down, when interrupted.
  [[nodiscard]] Result<void> sleep() const;
  [[nodiscard]] client::Outcome await(std::future<client::Outcome> answer) const;

  config::Configuration configuration_;
  std::filesystem::path daemon_;
  config::Settings overrides_;
  Progress progress_;
  Progress warned_;
  std::function<bool()> interrupted_;
  std::function<void(NodeId, pid_t)> spawned_;
  bool die_with_parent_ = false;
  bool has_fronts_ = true;
  bool may_restart_ = true;
  bool may_start_empty_ = false;
  bool protects_messages_ = false;
  health::Losses losses_;
  std::vector<NodeId> joining_;  // new in the file, and no voters yet
  std::vector<Started> started_;
  // Signalled without a pid file. An ending process has no environment, but still holds its lock.
  std::map<NodeId, Process> signalled_;
};

}  // namespace paxledger::local_cluster
