#include "operations/local_cluster/local_cluster.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <utility>

#include "base/text.hpp"
#include "base/try.hpp"
#include "disk/storage/directory.hpp"
#include "network/config/copied_folder.hpp"
#include "operations/local_cluster/companions/supervisor.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/edits/survey.hpp"
#include "operations/local_cluster/voters.hpp"

namespace paxledger::local_cluster {
namespace {

using std::chrono::seconds;
using Clock = std::chrono::steady_clock;

constexpr auto kTermTimeout = seconds(10);
constexpr auto kKillTimeout = seconds(5);
constexpr auto kAnswerTimeout = seconds(30);
constexpr auto kAllReadyTimeout = seconds(10);  // of `up`, once a node is ready

std::string name(NodeId node) {
  return names({node});
}

Error error_of(const std::vector<std::string>& problems, ErrorCode code = ErrorCode::io) {
  return {code, fmt::format("{}", fmt::join(problems, "\n"))};
}

}  // namespace

Result<void> check_node(const config::Configuration& configuration, NodeId node) {
  const auto here = configuration.nodes_here();
  if (std::find(here.begin(), here.end(), node) != here.end()) return {};
  const bool is_elsewhere = configuration.find(node) != nullptr;
  return Error{ErrorCode::configuration,
               is_elsewhere
                   ? name(node) + " is on another machine"
                   : fmt::format("unknown {}: {} has {}", name(node), configuration.file.string(),
                                 names(configuration.node_ids()))};
}

LocalCluster::LocalCluster(config::Configuration configuration, std::filesystem::path daemon,
                           Progress progress)
    : configuration_(std::move(configuration)),
      daemon_(std::move(daemon)),
      progress_(std::move(progress)) {}

LocalCluster::~LocalCluster() = default;

// --- Processes ----------------------------------------------------------------------------------

std::filesystem::path LocalCluster::pid_file(NodeId node) const {
  return configuration_.node_directory(node).string() + ".pid";
}
std::filesystem::path LocalCluster::log_file(NodeId node) const {
  return configuration_.node_directory(node).string() + ".log";
}

std::optional<Process> LocalCluster::find_recorded(NodeId node) const {
  const auto recorded = read_pid_file(pid_file(node));
  if (recorded && recorded->state() != ProcessState::stopped) return recorded;
  const storage::DirectoryPaths paths{configuration_.node_directory(node).string()};
  return find_lock_holder(paths.lock(), pid_file(node));
}

std::optional<Process> LocalCluster::find_process(NodeId node) const {
  const auto ending = signalled_.find(node);
  if (ending != signalled_.end() && ending->second.state() != ProcessState::stopped) {
    return ending->second;
  }
  if (const auto recorded = find_recorded(node)) return recorded;
  for (const Started& each : started_) {
    if (each.node == node && each.process.state() != ProcessState::stopped) return each.process;
  }
  return std::nullopt;
}

ProcessStatus LocalCluster::process(NodeId node) const {
  const auto process = find_process(node);
  const ProcessState state = process ? process->state() : ProcessState::stopped;
  if (state == ProcessState::stopped) return {node};
  return {node, state, process->pid, process->is_stopping()};
}

std::vector<ProcessStatus> LocalCluster::processes() const {
  std::vector<ProcessStatus> all;
  for (const NodeId node : configuration_.nodes_here()) all.push_back(process(node));
  return all;
}

bool LocalCluster::is_running() const {
  const auto all = processes();
  return std::any_of(all.begin(), all.end(), [](const ProcessStatus& each) {
    return each.state != ProcessState::stopped && !each.stopping;
  });
}

Supervisor LocalCluster::companions() const {
  return companions(companion_kinds());
}

Supervisor LocalCluster::companions_but_zeromq() const {
  std::vector<CompanionKind> kinds = companion_kinds();
  std::erase_if(kinds, [](const auto& kind) { return kind.label == zeromq_front_kind().label; });
  return companions(std::move(kinds));
}

Supervisor LocalCluster::companions(std::vector<CompanionKind> kinds) const {
  return Supervisor({configuration_, daemon_.parent_path(), die_with_parent_,
                     [this](const std::string& line) { tell(line); }, [this] { return sleep(); }},
                    std::move(kinds));
}

Result<void> LocalCluster::check_identity(NodeId node) const {
  // A node whose identity is missing or damaged can be stopped.
  const auto identity = read_identity(configuration_, node);
  if (!identity || identity->cluster == configuration_.cluster_id) return {};
  return Error{
      ErrorCode::bad_request,
      fmt::format("{} in {} belongs to the cluster \"{}\", but {} describes \"{}\"", name(node),
                  configuration_.node_directory(node).string(), identity->cluster_name,
                  configuration_.file.string(), configuration_.cluster)};
}

Result<ControlLock> LocalCluster::lock(const char* file, bool wait) const {
  if (configuration_.nodes_here().empty()) {
    return Error{
        ErrorCode::configuration,
        fmt::format(
            "no node of {} is on this machine: the secret keys {} are missing. Put them back. If "
            "they are lost, run `paxledger member replace N` on a machine that still serves, or "
            "`paxledger restore FILE` for a backup. For a new node, `paxledger keygen` makes a key",
            configuration_.file.string(),
            shell_word((configuration_.data_dir / "node-N.key").string()))};
  }
  std::error_code error;
  std::filesystem::create_directories(configuration_.data_dir, error);
  if (error) {
    return Error{ErrorCode::io, fmt::format("cannot create {}: {}",
                                            configuration_.data_dir.string(), error.message())};
  }
  return ControlLock::acquire(configuration_.data_dir / file, wait);
}

// --- Stopping -----------------------------------------------------------------------------------

Result<void> LocalCluster::signal(NodeId node, int number) {
  auto process = find_process(node);
  if (!process) {
    RETURN_IF_ERROR(check_not_foreign({node}));
    return Error{ErrorCode::bad_request, name(node) + " is not running"};
  }
  RETURN_IF_ERROR(check_identity(node));
  if (number == SIGTERM || number == SIGKILL) {
    process->stopping = true;
    // A full disk must not prevent a stop.
    if (!write_pid_file(pid_file(node), *process)) signalled_[node] = *process;
  }
  if (::kill(process->pid, number) == 0 || errno == ESRCH) return {};
  return Error{ErrorCode::io, fmt::format("cannot signal {} (process {}): {}", name(node),
                                          process->pid, std::strerror(errno))};
}

Result<void> LocalCluster::end(const std::set<NodeId>& nodes, bool kill) {
  std::vector<NodeId> left(nodes.begin(), nodes.end());
  const auto wait_until = [&](Clock::time_point until) -> Result<void> {
    for (;;) {
      std::erase_if(left, [&](NodeId node) { return process(node).pid == 0; });
      if (left.empty() || Clock::now() >= until) return {};
      RETURN_IF_ERROR(sleep());
    }
  };
  for (const int number : {SIGTERM, SIGKILL}) {
    if (kill && number == SIGTERM) continue;
    for (const NodeId node : left) {
      auto sent = signal(node, number);
      // A node may end by itself at any moment.
      if (!sent && process(node).pid != 0) return sent;
      (void)signal(node, SIGCONT);  // a paused process does not handle SIGTERM
    }
    const auto timeout = number == SIGTERM ? kTermTimeout : kKillTimeout;
    RETURN_IF_ERROR(wait_until(Clock::now() + timeout));
    if (left.empty()) break;
    if (number == SIGTERM) tell(names(left) + " did not stop within 10 s; killing");
  }
  if (!left.empty()) return Error{ErrorCode::io, names(left) + " did not end when killed"};
  (void)take_ended();
  for (const NodeId node : nodes) {
    std::error_code ignored;
    std::filesystem::remove(pid_file(node), ignored);
  }
  return {};
}

// No pid file names these any more, because their folder was deleted.
Result<void> LocalCluster::end_orphans(bool kill) {
  const std::vector<Process> orphans = find_orphans(configuration_.data_dir);
  RETURN_IF_ERROR(
      signal_until_ended(orphans, "a process without data", kill, [this] { return sleep(); }));
  for (const Process& orphan : orphans) {
    tell(fmt::format("stopped process {}, whose files were deleted", orphan.pid));
  }
  return {};
}

Result<void> LocalCluster::end_all(bool kill) {
  // A process that stays must not keep the others running.
  const Result<void> orphans_ended = end_orphans(kill);
  Result<void> fronts_ended;
  if (kill) {
    fronts_ended = companions().stop(true);
  } else {
    const std::string loss = count_losses_of([&] { fronts_ended = companions().stop(false); });
    if (!loss.empty()) warn(loss);
  }
  const auto nodes = own_nodes();
  RETURN_IF_ERROR(end({nodes.begin(), nodes.end()}, kill));
  if (!orphans_ended) return orphans_ended.error();
  return fronts_ended;
}

Result<void> LocalCluster::stop(NodeId node) {
  RETURN_IF_ERROR(check_node(configuration_, node));
  RETURN_IF_ERROR(check_not_foreign({node}));
  return end({node}, false);
}

Result<void> LocalCluster::finish_stop(NodeId node) {
  const ProcessStatus target = process(node);
  if (!target.stopping) return {};
  tell(fmt::format("waiting for {} (process {}) to stop", name(node), target.pid));
  return end({node}, false);
}

Result<std::size_t> LocalCluster::down() {
  // The file may name another folder, or other keys, than the nodes run with.
  const auto in_use = running_configuration(configuration_);
  if (in_use &&
      (in_use->data_dir != configuration_.data_dir || configuration_.nodes_here().empty())) {
    configuration_ = *in_use;
  }
  // A process that stays must not keep the others running.
  const Result<void> orphans_ended = end_orphans(false);
  if (!orphans_ended && orphans_ended.error().code == ErrorCode::shutting_down) {
    return orphans_ended.error();
  }
  ASSIGN_OR_RETURN(count, end_recorded());
  if (!orphans_ended) return orphans_ended.error();
  return count;
}

Result<std::size_t> LocalCluster::end_recorded() {
  std::error_code ignored;
  if (!std::filesystem::exists(configuration_.data_dir, ignored)) return std::size_t{0};
  ASSIGN_OR_RETURN(control, lock("control.lock"));
  std::set<NodeId> running;
  for (const NodeId node : own_nodes()) {
    if (process(node).state == ProcessState::stopped) continue;
    RETURN_IF_ERROR(check_identity(node));
    running.insert(node);
  }
  record_run_if_any_data(configuration_);
  if (protects_messages_) RETURN_IF_ERROR(check_zeromq_can_end());
  // Fronts first, so that they can close their sessions. One that stays must not keep the nodes up.
  Result<void> fronts_ended;
  const std::string loss = count_losses_of([&] { fronts_ended = companions().stop(false); });
  if (!loss.empty()) warn(loss);
  RETURN_IF_ERROR(end(running, false));
  if (!fronts_ended) return fronts_ended.error();
  RETURN_IF_ERROR(write_fault_record(fault_file(), {}));
  if (const auto ours = check_not_foreign(configuration_.nodes_here()); !ours) {
    return Error{ours.error().code, "not all nodes are stopped: " + ours.error().message};
  }
  return running.size();
}

// --- Starting -----------------------------------------------------------------------------------

Result<StartPlan> LocalCluster::plan(const std::set<NodeId>& wanted, bool is_new) const {
  std::set<NodeId> running;
  for (const NodeId node : configuration_.nodes_here()) {
    if (state_of(node) != ProcessState::stopped) running.insert(node);
  }
  std::vector<NodeData> nodes = inspect_data(configuration_, running);
  for (NodeData& each : nodes) each.is_joining = std::ranges::count(joining_, each.node) > 0;
  // Nodes with keys may be on several machines, even if this file names only one.
  bool serves = false;
  if (configuration_.has_keys()) {
    const auto here = configuration_.nodes_here();
    const bool is_empty = std::none_of(nodes.begin(), nodes.end(), [](const NodeData& each) {
      return each.runs || each.has_data || each.uninitialized;
    });
    serves = is_empty && has_majority();
    const std::string not_new = is_empty && !serves ? why_not_new() : "";
    if (!not_new.empty()) serves = has_majority();  // the others may have just founded the cluster
    if (is_empty && !serves) {
      const bool has_run = configuration_.nodes_version > 0;
      if (!is_new || has_run || !not_new.empty()) {
        const std::string advice =
            has_run ? "If its data is lost, use `paxledger member replace` on another "
                      "machine, and join again from an empty folder"
                    : "If no node of this cluster has ever run, use `paxledger up --new` "
                      "on each machine";
        return Error{
            ErrorCode::configuration,
            fmt::format("there is no data of {} in {}, and no majority of the cluster answers. {}",
                        names(here), configuration_.data_dir.string(),
                        not_new.empty() ? advice : not_new)};
      }
    } else {
      for (NodeData& each : nodes) {  // those elsewhere have the history
        each.runs |= std::find(here.begin(), here.end(), each.node) == here.end();
      }
    }
  }
  auto plan = plan_start(nodes, wanted, serves);
  if (!plan.lost.empty() && has_majority()) return plan_start(nodes, wanted, true);
  if (!plan.is_new) return plan;
  if (!is_new) RETURN_IF_ERROR(check_never_ran(configuration_));
  RETURN_IF_ERROR(mark_uninitialized(configuration_));
  return plan;
}

Result<void> LocalCluster::launch(const StartPlan::Step& step, const FaultRecord& record) {
  const NodeId node = step.node;
  if (daemon_.empty()) {
    ASSIGN_OR_RETURN(found, find_program("paxledgerd"));
    daemon_ = std::move(found);
  }
  std::filesystem::path file = configuration_.file;
  if (!matches_its_file(configuration_)) {
    RETURN_IF_ERROR(write_record(pid_file(node), configuration_, 0));
    file = record_file(pid_file(node));
  }
  DaemonArguments arguments{daemon_,
                            {"--config", file, "--node", std::to_string(node.value())},
                            die_with_parent_,
                            pid_file(node)};
  if (step.founds) arguments.flags.emplace_back("--initialise");
  for (const LinkFaultSetting& fault : record.links) {
    if (fault.from != node || fault.is_clear() || !configuration_.fault_injection) continue;
    if (configuration_.find(fault.to) == nullptr) continue;
    arguments.flags.insert(arguments.flags.end(), {"--fault", fault.admin_argument()});
  }
  const auto log_begin = rotate_log(log_file(node));
  ASSIGN_OR_RETURN(pid, spawn(arguments, log_file(node)));
  const Process process = Process::find(pid);
  started_.push_back({node, process, log_begin});
  const auto written = write_pid_file(pid_file(node), process);
  if (!written) tell("warning: " + written.error().message);
  // A restore that fails leaves no files behind.
  if (!configuration_.is_incomplete()) (void)write_record(pid_file(node), configuration_, pid);
  if (spawned_) spawned_(node, pid);
  const char* origin = step.has_data ? "" : ", which fetches the history from the others";
  if (step.founds) origin = ", with an empty history";
  tell(fmt::format("started {} (process {}){}", name(node), pid, origin));
  return {};
}

std::vector<std::string> LocalCluster::take_ended() {
  std::vector<std::string> ended;
  std::erase_if(started_, [&](const Started& each) {
    if (each.process.state() != ProcessState::stopped) return false;
    const auto how = each.process.reap();
    ended.push_back(fmt::format("{} ended{}. {}", name(each.node), how ? " with " + *how : "",
                                quote_log(log_file(each.node), each.log_begin)));
    return true;
  });
  return ended;
}

Result<void> LocalCluster::record_running() const {
  if (const auto record = faults(); record && record->empty()) return {};  // the disk may be full
  return change_faults([this](FaultRecord& record) {
    // Nodes that were started without `fault_injection` have forgotten the faults of their links.
    if (!configuration_.fault_injection && find_outdated(configuration_).empty())
      record.links.clear();
    for (const ProcessStatus& each : processes()) {
      if (each.state == ProcessState::running) record.set_running(each.node);
    }
  });
}

Result<void> LocalCluster::up(Duration timeout, bool is_new) {
  Survey survey;
  ASSIGN_OR_RETURN(control, take_control(survey));
  RETURN_IF_ERROR(check_overrides_count());
  if (!is_running()) RETURN_IF_ERROR(write_fault_record(fault_file(), {}));
  std::vector<NodeId> stopped = survey.leaving();
  std::erase_if(stopped, [this](NodeId node) { return state_of(node) != ProcessState::stopped; });
  auto served = bring_up(survey, timeout, is_new, Unapplied::warn);
  if (!served && served.error().code == ErrorCode::shutting_down) return served;
  // Only a cluster that serves can tell that it did not need them.
  if (served && !stopped.empty()) RETURN_IF_ERROR(retire_spare(survey, stopped));
  warn_of_unapplied_edits(survey);
  return served;
}

Result<void> LocalCluster::bring_up(Survey& survey, Duration timeout, bool is_new,
                                    Unapplied unapplied) {
  if (may_restart_) announce(survey);
  auto served = start_all(nodes_to_start(survey), Need::ready, timeout, is_new);
  const bool was_to_grow = !joining_.empty();
  if (served) served = grow(survey, timeout, unapplied);
  // Fronts are of use if only some of the nodes have a problem.
  const bool may_serve = served || (served.error().code == ErrorCode::io && is_running());
  if (!has_fronts_ || !may_serve) return served;
  // Each front tells its clients the addresses of all fronts.
  const bool has_new_fronts =
      was_to_grow && joining_.empty() && find_outdated(configuration_).keys.contains("nodes.etcd");
  const Supervisor others = companions_but_zeromq();
  auto started = has_new_fronts ? others.restart(timeout) : others.start(timeout);
  if (started) started = companions({zeromq_front_kind()}).start(timeout);
  if (started) return served;
  return error_of(
      {started.error().message, served ? "the nodes are ready" : served.error().message},
      started.error().code);
}

Result<void> LocalCluster::start(NodeId node) {
  RETURN_IF_ERROR(check_node(configuration_, node));
  Survey survey;
  ASSIGN_OR_RETURN(control, take_control(survey));
  RETURN_IF_ERROR(check_node(configuration_, node));
  if (std::ranges::count(joining_, node) > 0) announce(survey);
  return start_all({node}, Need::answer, kAnswerTimeout);
}

Result<void> LocalCluster::start_all(const std::vector<NodeId>& nodes, Need need, Duration timeout,
                                     bool is_new) {
  std::vector<std::string> problems;
  std::set<NodeId> startable;
  for (const NodeId node : nodes) {
    // The others can serve without a node that does not end.
    if (auto finished = finish_stop(node); !finished) {
      if (finished.error().code == ErrorCode::shutting_down) return finished;
      problems.push_back(finished.error().message);
      continue;
    }
    startable.insert(node);
    if (is_foreign(node)) tell(name(node) + " is already running, as a service or by hand");
    const ProcessStatus now = process(node);
    if (now.pid == 0) continue;
    tell(fmt::format("{} is already {} (process {})", name(node), to_string(now.state), now.pid));
  }
  (void)take_ended();
  RETURN_IF_ERROR(config::check_not_served_from_elsewhere(configuration_));
  ASSIGN_OR_RETURN(planned, plan(startable, is_new || may_start_empty_));
  if (!planned.lost.empty()) problems.push_back(planned.problem(configuration_));
  ASSIGN_OR_RETURN(record, faults());
  for (const StartPlan::Step& step : planned.steps) {
    if (auto launched = launch(step, record); !launched) {
      problems.push_back(launched.error().message);
    }
  }
  const auto served = wait_for(nodes, need, timeout, std::min<Duration>(timeout, kAllReadyTimeout));
  record_run_if_any_data(configuration_);
  for (std::string& ended : take_ended()) problems.push_back(std::move(ended));
  for (const Started& each : started_) {
    if (find_recorded(each.node) || each.process.state() == ProcessState::stopped) continue;
    problems.push_back(fmt::format(
        "{} runs as process {}, but there is no room to record that: `paxledger down` may miss it",
        name(each.node), each.process.pid));
  }
  if (served && problems.empty()) {
    if (need == Need::ready) wait_for_version();
    return record_running();
  }
  const ErrorCode code = problems.empty() ? served.error().code : ErrorCode::io;
  if (problems.empty() || nodes.size() > 1) {
    problems.push_back(served ? "the other nodes are ready" : served.error().message);
  }
  return error_of(problems, code);
}

Result<void> LocalCluster::restart(NodeId node) {
  RETURN_IF_ERROR(stop(node));
  return start(node);
}

Result<void> LocalCluster::replace(NodeId node) {
  RETURN_IF_ERROR(stop(node));
  return start_all({node}, Need::answer, kAnswerTimeout);
}

Result<void> LocalCluster::set_vote(NodeId node, bool votes, Duration timeout) {
  ASSIGN_OR_RETURN(client, connect());
  const auto edit = [=](Voters& voters, const Leader&) {
    if (votes) {
      voters.insert(node.value());
    } else {
      voters.erase(node.value());
    }
  };
  RETURN_IF_ERROR(change_voters(*client, timeout, edit, interrupted_));
  return {};
}

Result<MovedLead> LocalCluster::lead(NodeId node, Duration timeout) {
  ASSIGN_OR_RETURN(client, connect());
  auto moved = move_lead(*client, node, timeout, interrupted_);
  if (moved || moved.error().code != ErrorCode::compare_failed) return moved;
  return Error{ErrorCode::no_quorum, moved.error().message};
}

}  // namespace paxledger::local_cluster
