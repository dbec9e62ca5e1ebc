#include "operations/local_cluster/nodes/node_processes.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <utility>

#include "base/invariant.hpp"
#include "base/os/open_files.hpp"
#include "base/try.hpp"
#include "disk/storage/directory.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/logs.hpp"
#include "operations/local_cluster/nodes/fault_file.hpp"
#include "operations/local_cluster/supervision/supervision.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr auto kTermTimeout = std::chrono::seconds(10);
constexpr auto kKillTimeout = std::chrono::seconds(5);

}  // namespace

std::filesystem::path node_pid_file(const config::Configuration& configuration, NodeId node) {
  return configuration.node_directory(node).string() + ".pid";
}

std::filesystem::path node_log_file(const config::Configuration& configuration, NodeId node) {
  return configuration.node_directory(node).string() + ".log";
}

std::optional<Process> NodeProcesses::find_recorded(NodeId node) const {
  const auto recorded = read_pid_file(node_pid_file(configuration(), node));
  if (recorded && recorded->state() != ProcessState::stopped) return recorded;
  const storage::DirectoryPaths paths{configuration().node_directory(node).string()};
  return find_lock_holder(paths.lock(), node_pid_file(configuration(), node));
}

std::optional<Process> NodeProcesses::find_process(NodeId node) const {
  const auto ending = children_.signalled.find(node);
  if (ending != children_.signalled.end() && ending->second.state() != ProcessState::stopped) {
    return ending->second;
  }
  if (const auto recorded = find_recorded(node)) return recorded;
  for (const Children::Started& each : children_.started) {
    if (each.node == node && each.process.state() != ProcessState::stopped) return each.process;
  }
  return std::nullopt;
}

ProcessStatus NodeProcesses::status(NodeId node) const {
  const auto process = find_process(node);
  const ProcessState state = process ? process->state() : ProcessState::stopped;
  if (state == ProcessState::stopped) return {node};
  return {node, state, process->pid, process->is_stopping()};
}

std::vector<ProcessStatus> NodeProcesses::all() const {
  std::vector<ProcessStatus> found;
  for (const NodeId node : configuration().nodes_here()) found.push_back(status(node));
  return found;
}

bool NodeProcesses::is_running() const {
  return std::ranges::any_of(all(), [this](const ProcessStatus& each) {
    return each.state == ProcessState::stopped ? is_supervised(each.node) : !each.stopping;
  });
}

bool NodeProcesses::is_supervised(NodeId node) const {
  return has_supervisor(node_pid_file(configuration(), node));
}

ProcessState NodeProcesses::state_of(NodeId node) const {
  return is_foreign(node) ? ProcessState::running : status(node).state;
}

bool NodeProcesses::has_child() const {
  return std::ranges::any_of(own_nodes(), [this](NodeId node) {
    const auto found = find_process(node);
    return found && found->option("--die-with-parent") == std::to_string(::getpid());
  });
}

std::vector<NodeId> NodeProcesses::own_nodes() const {
  std::vector<NodeId> nodes = configuration().nodes_here();
  for (const NodeId node : started_nodes(configuration().data_dir)) {
    if (std::ranges::count(nodes, node) == 0 && check_identity(node)) nodes.push_back(node);
  }
  return nodes;
}

// A node that starts during the test of its lock waits for it (disk/storage/disk/posix_disk.cpp).
bool NodeProcesses::is_foreign(NodeId node) const {
  const storage::DirectoryPaths paths{configuration().node_directory(node).string()};
  return !find_process(node) && os::is_locked_for_writing(paths.lock());
}

std::vector<NodeId> NodeProcesses::foreign_nodes() const {
  std::vector<NodeId> nodes = configuration().nodes_here();
  std::erase_if(nodes, [this](NodeId node) { return !is_foreign(node); });
  return nodes;
}

Result<void> NodeProcesses::check_not_foreign(std::vector<NodeId> nodes) const {
  std::erase_if(nodes, [this](NodeId node) { return !is_foreign(node); });
  if (nodes.empty()) return {};
  return Error{ErrorCode::bad_request,
               "a service, a container or a command of yours runs " + names(nodes) +
                   ", not `paxledger up`. Stop or restart it in that way, such as with "
                   "`systemctl` or `docker compose`"};
}

Result<void> NodeProcesses::check_identity(NodeId node) const {
  // A node whose identity is missing or damaged can be stopped.
  const auto identity = read_identity(configuration(), node);
  if (!identity || identity->cluster == configuration().cluster_id) return {};
  return Error{
      ErrorCode::bad_request,
      fmt::format("{} in {} belongs to the cluster \"{}\", but {} describes \"{}\"", names({node}),
                  configuration().node_directory(node).string(), identity->cluster_name,
                  configuration().file.string(), configuration().cluster)};
}

// --- Starting ------------------------------------------------------------------------------------

Result<void> NodeProcesses::launch(const StartPlan::Step& step, const FaultRecord& record) {
  const NodeId node = step.node;
  invariant(!(step.founds && step.has_data), "only a node without data founds a cluster");
  const Options& options = context_.options();
  std::filesystem::path daemon = options.daemon;
  if (daemon.empty()) {
    ASSIGN_OR_RETURN(found, find_program("paxledgerd"));
    daemon = std::move(found);
  }
  std::filesystem::path file = configuration().file;
  if (!matches_its_file(configuration())) {
    RETURN_IF_ERROR(write_record(node_pid_file(configuration(), node), configuration(), 0));
    file = record_file(node_pid_file(configuration(), node));
  }
  DaemonArguments arguments{daemon,
                            {"--config", file, "--node", std::to_string(node.value())},
                            options.dies_with_this_process,
                            node_pid_file(configuration(), node)};
  if (step.founds) arguments.flags.emplace_back("--initialise");
  std::ranges::copy(fault_flags(configuration(), node, record),
                    std::back_inserter(arguments.flags));
  ASSIGN_OR_RETURN(launched, launch_process(arguments, configuration(),
                                            std::bind_front(&Context::tell, &context_)));
  const pid_t pid = launched.process.pid;
  children_.started.push_back({node, launched.process, launched.log_begin});
  if (!launched.recorded) context_.tell("warning: " + launched.recorded.error().message);
  // A restore that fails leaves no files behind.
  if (!configuration().is_incomplete())
    (void)write_record(node_pid_file(configuration(), node), configuration(), pid);
  if (options.spawned) options.spawned(node, pid);
  const char* origin = step.has_data ? "" : ", which fetches the history from the others";
  if (step.founds) origin = ", with an empty history";
  context_.tell(fmt::format("started {} (process {}){}", names({node}), pid, origin));
  return {};
}

std::vector<std::string> NodeProcesses::take_ended() {
  std::vector<std::string> ended;
  std::erase_if(children_.started, [&](const Children::Started& each) {
    if (each.process.state() != ProcessState::stopped) return false;
    const auto how = take_end(each.process, node_pid_file(configuration(), each.node));
    ended.push_back(
        fmt::format("{} ended{}. {}", names({each.node}), how ? " with " + *how : "",
                    quote_log(node_log_file(configuration(), each.node), each.log_begin)));
    return true;
  });
  return ended;
}

void NodeProcesses::forget_ended() {
  std::erase_if(children_.started, [](const Children::Started& each) {
    if (each.process.state() != ProcessState::stopped) return false;
    (void)each.process.reap();
    return true;
  });
}

std::vector<std::string> NodeProcesses::unrecorded() const {
  std::vector<std::string> texts;
  for (const Children::Started& each : children_.started) {
    if (find_recorded(each.node) || each.process.state() == ProcessState::stopped) continue;
    texts.push_back(fmt::format(
        "{} runs as process {}, but there is no room to record that: `paxledger down` may miss it",
        names({each.node}), each.process.pid));
  }
  return texts;
}

// --- Stopping ------------------------------------------------------------------------------------

Result<bool> NodeProcesses::dismiss_supervisor_of(NodeId node) const {
  if (is_supervised(node)) RETURN_IF_ERROR(check_identity(node));
  return dismiss_supervisor(node_pid_file(configuration(), node));
}

Result<void> NodeProcesses::signal(NodeId node, int number) {
  const bool ends_it = number == SIGTERM || number == SIGKILL;
  ASSIGN_OR_RETURN(was_supervised, ends_it ? dismiss_supervisor_of(node) : Result<bool>(false));
  auto process = find_process(node);
  if (!process) {
    if (was_supervised) return {};  // It has crashed, and now stays down.
    RETURN_IF_ERROR(check_not_foreign({node}));
    return Error{ErrorCode::bad_request, names({node}) + " is not running"};
  }
  RETURN_IF_ERROR(check_identity(node));
  if (ends_it) {
    process->stopping = true;
    // A full disk must not prevent a stop.
    if (!write_pid_file(node_pid_file(configuration(), node), *process))
      children_.signalled[node] = *process;
  }
  if (::kill(process->pid, number) == 0 || errno == ESRCH) return {};
  return Error{ErrorCode::io, fmt::format("cannot signal {} (process {}): {}", names({node}),
                                          process->pid, std::strerror(errno))};
}

Result<void> NodeProcesses::end(const std::set<NodeId>& nodes, bool kill) {
  using Clock = std::chrono::steady_clock;
  std::vector<NodeId> left(nodes.begin(), nodes.end());
  const auto wait_until = [&](Clock::time_point until) -> Result<void> {
    for (;;) {
      std::erase_if(left, [&](NodeId node) { return status(node).pid == 0; });
      if (left.empty() || Clock::now() >= until) return {};
      RETURN_IF_ERROR(context_.sleep());
    }
  };
  for (const int number : {SIGTERM, SIGKILL}) {
    if (kill && number == SIGTERM) continue;
    for (const NodeId node : left) {
      auto sent = signal(node, number);
      // A node may end by itself at any moment.
      if (!sent && (status(node).pid != 0 || is_supervised(node))) return sent;
      (void)signal(node, SIGCONT);  // a paused process does not handle SIGTERM
    }
    const auto timeout = number == SIGTERM ? kTermTimeout : kKillTimeout;
    RETURN_IF_ERROR(wait_until(Clock::now() + timeout));
    if (left.empty()) break;
    if (number == SIGTERM) context_.tell(names(left) + " did not stop within 10 s; killing");
  }
  if (!left.empty()) return Error{ErrorCode::io, names(left) + " did not end when killed"};
  forget_ended();
  for (const NodeId node : nodes) {
    std::error_code ignored;
    std::filesystem::remove(node_pid_file(configuration(), node), ignored);
  }
  return {};
}

Result<void> NodeProcesses::finish_stop(NodeId node) {
  const ProcessStatus target = status(node);
  if (!target.stopping) return {};
  context_.tell(fmt::format("waiting for {} (process {}) to stop", names({node}), target.pid));
  return end({node}, false);
}

}  // namespace paxledger::local_cluster
