#include "operations/local_cluster/edits/control.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "operations/local_cluster/companions/companions.hpp"
#include "operations/local_cluster/companions/running_companion.hpp"
#include "operations/local_cluster/deleted_nodes.hpp"
#include "operations/local_cluster/edits/overrides.hpp"
#include "operations/local_cluster/edits/rolling_restart.hpp"
#include "operations/local_cluster/nodes/fault_file.hpp"
#include "operations/local_cluster/shutdown.hpp"

namespace paxledger::local_cluster {
namespace {

using Restarts = Resize::Restarts;

Result<Survey> survey_again(const Context& context) {
  auto file = config::read_configuration(context.configuration().file);
  if (!file) {
    return Survey{.configuration = context.configuration(),
                  .obstacle = "the nodes keep their settings: " + file.error().message};
  }
  ASSIGN_OR_RETURN(wanted, with_overrides(std::move(*file), context.options().overrides));
  return survey_edits(wanted);
}

}  // namespace

// --- The file -----------------------------------------------------------------------------------

Result<std::unique_ptr<Control>> Control::take(Context& context, NodeProcesses& processes) {
  // A node whose pid file is gone too counts as stopped for other programs, which would start it
  // a second time.
  std::vector<NodeId> unrecorded = nodes_without_files(context.configuration());
  std::erase_if(unrecorded, [&](NodeId node) { return processes.is_recorded(node); });
  if (!unrecorded.empty()) {
    return Error{ErrorCode::bad_request,
                 "no node was started: " + rescue_advice(context.configuration(), unrecorded)};
  }
  const std::filesystem::path folder = context.configuration().data_dir;
  ASSIGN_OR_RETURN(held, context.lock("control.lock"));
  ASSIGN_OR_RETURN(survey, survey_again(context));
  context.assume(survey.configuration);
  std::error_code missing;
  if (std::filesystem::equivalent(folder, survey.configuration.data_dir, missing)) {
    return std::make_unique<Control>(context, processes, std::move(held), std::move(survey));
  }
  ASSIGN_OR_RETURN(other, context.lock("control.lock"));
  return std::make_unique<Control>(context, processes, std::move(other), std::move(survey));
}

Control::Control(Context& context, NodeProcesses& processes, ControlLock lock, Survey survey)
    : context_(context),
      processes_(processes),
      probe_(context, processes),
      lock_(std::move(lock)),
      survey_(std::move(survey)),
      resize_(std::make_unique<Resize>(context, processes, survey_.roster)) {
  invariant(!survey_.roster || (survey_.obstacle.empty() && survey_.needs_stop.empty()),
            "the nodes change only while the file can be applied to running nodes");
}

Result<void> Control::survey_file() {
  ASSIGN_OR_RETURN(survey, survey_again(context_));
  survey_ = std::move(survey);
  context_.assume(survey_.configuration);
  resize_ = std::make_unique<Resize>(context_, processes_, survey_.roster);
  return {};
}

const std::string& Control::obstacle() const {
  return survey_.obstacle.empty() ? survey_.futile_edit : survey_.obstacle;
}

Result<void> Control::check_applicable() const {
  if (!obstacle().empty()) return Error{ErrorCode::configuration, obstacle()};
  warn_of_remarks();
  return {};
}

void Control::warn_of_remarks() const {
  for (const std::string& remark : survey_.remarks) context_.warn(remark);
}

std::vector<std::string> Control::unapplied() const {
  std::vector<std::string> texts;
  if (!obstacle().empty()) texts.push_back(obstacle());
  if (!survey_.obstacle.empty()) return texts;
  if (!survey_.needs_stop.empty()) {
    texts.push_back(stop_warning(survey_));
    return texts;
  }
  if (!postponed_.empty()) texts.push_back(postponed_);
  if (const Outdated outdated = find_outdated(configuration()); !outdated.keys.empty()) {
    texts.push_back(outdated.text(configuration()) + "; `paxledger restart` applies it");
  }
  if (const auto surplus = resize_->surplus(); !surplus.empty()) {
    texts.push_back(leaving_warning(configuration(), surplus));
  }
  return texts;
}

void Control::warn_of_doubts() const {
  if (!survey_.obstacle.empty() || !survey_.needs_stop.empty()) return;
  // For a process without a record, only the time of the file tells, which a comment changes too.
  const std::vector<NodeId> foreign = processes_.foreign_nodes();
  const Outdated outdated = find_outdated(configuration(), foreign);
  if (!outdated.empty() && outdated.keys.empty()) {
    context_.warn(outdated.text(configuration()) + (foreign.empty()
                                                        ? "; `paxledger restart` applies it"
                                                        : "; restart the services to apply it"));
  }
  const auto& highest = configuration().cluster_version;
  if (!highest) return;
  const auto versions = probe_.newest_status().versions;
  if (versions && versions->cluster > highest->value()) {
    context_.warn(
        fmt::format("`cluster_version` cannot lower the version, which is {}; set it to that",
                    versions->cluster));
  }
}

void Control::warn_of_unapplied() const {
  for (const std::string& text : unapplied()) context_.warn(text);
  warn_of_doubts();
}

// --- Starting -----------------------------------------------------------------------------------

NodeStarter Control::starter() const {
  return {context_, processes_, resize_->joining()};
}

Result<void> Control::up(Duration timeout, const UpOptions& options) {
  warn_of_remarks();
  RETURN_IF_ERROR(check_overrides_count(context_, processes_));
  if (!processes_.is_running()) RETURN_IF_ERROR(clear_faults(context_));
  std::vector<NodeId> stopped = resize_->leaving();
  std::erase_if(stopped,
                [this](NodeId node) { return processes_.state_of(node) != ProcessState::stopped; });
  auto served = bring_up(timeout, options.may_restart ? Restarts::spare : Restarts::none,
                         options.starts_companions);
  if (!served && is_interrupt(served.error())) return served;
  // Only a cluster that serves can tell that it did not need them.
  if (served && !stopped.empty()) {
    ASSIGN_OR_RETURN(has_shrunk, resize_->retire_spare(stopped));
    if (has_shrunk) RETURN_IF_ERROR(survey_file());
  }
  if (!served || options.unapplied == Unapplied::warn) {
    warn_of_unapplied();
    return served;
  }
  warn_of_doubts();
  const std::vector<std::string> edits = unapplied();
  if (edits.empty()) return {};
  return Error{
      ErrorCode::configuration,
      fmt::format("the cluster runs, but not as its file says:\n{}", fmt::join(edits, "\n"))};
}

Result<void> Control::bring_up(Duration timeout, Restarts restarts, bool starts_companions) {
  const bool may_grow = restarts != Restarts::none;
  if (may_grow) resize_->announce();
  auto served = starter().start_all(resize_->nodes_to_start(may_grow), Need::ready, timeout);
  const bool was_to_grow = !resize_->joining().empty();
  if (served) served = grow(timeout, restarts);
  // Fronts are of use if only some of the nodes have a problem.
  const bool may_serve =
      served || (served.error().code == ErrorCode::io && processes_.is_running());
  if (!starts_companions || !may_serve) return served;
  // Each front tells its clients the addresses of all fronts.
  const bool has_new_fronts = was_to_grow && resize_->joining().empty() &&
                              find_outdated(configuration()).keys.contains("nodes.etcd");
  Result<void> started;
  if (has_new_fronts) {
    started = companions_of(context_, stateless_kinds()).restart(timeout);
  }
  const auto rest = has_new_fronts ? holding_kinds() : companion_kinds();
  if (started) started = companions_of(context_, rest).start(timeout);
  if (started && was_to_grow && resize_->joining().empty()) {
    started = companions_of(context_, reloadable_kinds()).restart(timeout);
  }
  if (started) return served;
  return Error{started.error().code, started.error().message + "\n" +
                                         (served ? "the nodes are ready" : served.error().message)};
}

Result<void> Control::grow(Duration timeout, Restarts restarts) {
  ASSIGN_OR_RETURN(postponed, resize_->grow(restarts, timeout));
  if (restarts == Restarts::all && !postponed.empty())
    return Error{ErrorCode::no_quorum, postponed};
  postponed_ = std::move(postponed);
  return {};
}

Result<void> Control::start(NodeId node) {
  warn_of_remarks();
  if (!obstacle().empty()) context_.warn(obstacle());
  RETURN_IF_ERROR(check_node(configuration(), node));
  if (std::ranges::count(resize_->joining(), node) > 0) resize_->announce();
  return starter().start(node);
}

Result<void> Control::start_companion(const CompanionKind& kind, Duration timeout) {
  warn_of_remarks();
  if (!obstacle().empty()) context_.warn(obstacle());
  const RunningCompanion companion(host_of(context_), kind);
  RETURN_IF_ERROR(companion.check_is_wanted());
  if (companion.state() == ProcessState::paused) return companion.signal(SIGCONT);
  return companions_of(context_, {kind}).start(timeout);
}

// --- Applying the file --------------------------------------------------------------------------

Result<void> Control::apply(Duration timeout) {
  RETURN_IF_ERROR(check_applicable());
  if (!processes_.is_running()) RETURN_IF_ERROR(clear_faults(context_));
  RETURN_IF_ERROR(stop_outdated(DataLoss::refuse));
  RETURN_IF_ERROR(bring_up(timeout, Restarts::all));
  if (!resize_->surplus().empty()) {
    RETURN_IF_ERROR(shrink(timeout, DataLoss::refuse));
    RETURN_IF_ERROR(stop_outdated(DataLoss::refuse));
    RETURN_IF_ERROR(bring_up(timeout, Restarts::all));
  }
  if (survey_.obstacle.empty()) RETURN_IF_ERROR(update_holding(timeout, DataLoss::refuse));
  warn_of_unapplied();
  return check_overrides_count(context_, processes_);
}

std::vector<CompanionKind> Control::reloadable_kinds() const {
  std::vector<CompanionKind> kinds = holding_kinds();
  std::erase_if(kinds, [host = host_of(context_)](const CompanionKind& kind) {
    return !kind.holding->can_reload(host);
  });
  return kinds;
}

Result<void> Control::update_holding(Duration timeout, DataLoss loss) const {
  std::vector<CompanionKind> kinds = holding_kinds();
  std::erase_if(kinds, [this](const CompanionKind& kind) {
    return !kind.holding->may_be_outdated(configuration());
  });
  return companions_of(context_, std::move(kinds)).restart(timeout, {.loss = loss});
}

Result<void> Control::shrink(Duration timeout, DataLoss loss) {
  // A front that knows only the leaving nodes could store nothing afterwards.
  RETURN_IF_ERROR(update_holding(timeout, loss));
  RETURN_IF_ERROR(resize_->shrink(timeout));
  return survey_file();
}

Result<void> Control::stop_outdated(DataLoss loss) {
  if (!survey_.obstacle.empty()) return {};
  if (survey_.needs_stop.empty()) {
    const Outdated outdated = find_outdated(configuration());
    if (outdated.empty()) return {};
    RETURN_IF_ERROR(check_survives_end(configuration(), outdated.nodes));
    context_.tell(outdated.text(configuration()) + "; restarting");
    // The other companions buffer meanwhile, and apply() reloads them.
    RETURN_IF_ERROR(companions_of(context_, stateless_kinds()).stop(false));
    return processes_.end({outdated.nodes.begin(), outdated.nodes.end()}, false);
  }
  Shutdown shutdown(context_, processes_);
  if (loss == DataLoss::refuse) RETURN_IF_ERROR(shutdown.check_loses_nothing());
  context_.tell("writes stop for a moment, because all nodes must get the new " +
                key_list(survey_.needs_stop) + " at the same time");
  // A companion that can reload buffers meanwhile, and its programs keep their connections.
  std::vector<CompanionKind> ending = companion_kinds();
  std::erase_if(ending, [host = host_of(context_)](const CompanionKind& kind) {
    return kind.holding && kind.holding->can_reload(host);
  });
  RETURN_IF_ERROR(shutdown.end_all(false, std::move(ending)));
  return survey_file();
}

Result<void> Control::change_nodes(Duration timeout, DataLoss loss) {
  const bool needs_stop = !survey_.needs_stop.empty();
  if (needs_stop) RETURN_IF_ERROR(stop_outdated(loss));
  resize_->announce();
  if (!needs_stop && resize_->joining().empty() && resize_->surplus().empty()) return {};
  const auto served = starter().start_all(resize_->nodes_to_start(true), Need::ready, timeout);
  if (!served) {
    // A node may be leaving because it no longer starts.
    if (is_interrupt(served.error()) || resize_->leaving().empty()) return served.error();
    context_.tell("warning: " + served.error().message);
  }
  RETURN_IF_ERROR(grow(timeout, Restarts::all));
  return resize_->surplus().empty() ? Result<void>() : shrink(timeout, loss);
}

Result<void> Control::restart_all(Duration timeout, const RestartOptions& options) {
  RETURN_IF_ERROR(check_applicable());
  ASSIGN_OR_RETURN(reports, probe_.ask_nodes());
  RETURN_IF_ERROR(check_survives_restart(configuration(), reports));
  for (const health::NodeReport& report : reports) {
    RETURN_IF_ERROR(check_peer_protocol(NodeId(report.node), report));
  }
  const std::vector<NodeId> ids_before = configuration().node_ids();
  const std::vector<ProcessStatus> before = processes_.all();
  RETURN_IF_ERROR(change_nodes(timeout, options.loss));
  std::vector<NodeId> fresh = configuration().nodes_here();
  std::erase_if(fresh, [&](NodeId node) {
    const pid_t pid = processes_.status(node).pid;
    return pid == 0 || std::ranges::count(before, pid, &ProcessStatus::pid) > 0;
  });
  if (!fresh.empty() || ids_before != configuration().node_ids()) {
    ASSIGN_OR_RETURN(newer, probe_.ask_nodes());
    reports = std::move(newer);
  }
  std::vector<NodeId> nodes = configuration().nodes_here();
  const Outdated outdated = find_outdated(configuration());
  for (const NodeId node : fresh) {
    if (std::ranges::count(outdated.nodes, node) == 0) std::erase(nodes, node);
  }
  RollingRestart restart(context_, processes_, starter(), std::move(reports), timeout);
  if (const auto done = restart.run(nodes); !done) return restart.explain(done.error());
  // The companions come last, because the restarted nodes may take what they hold, as with a higher
  // data limit.
  if (auto replaced = companions_of(context_).restart(timeout, options); !replaced) {
    if (!is_interrupt(replaced.error())) context_.tell("the nodes have restarted");
    return replaced;
  }
  warn_of_unapplied();
  return {};
}

Result<void> Control::restart_companion(const CompanionKind& kind, Duration timeout,
                                        const RestartOptions& options) {
  RETURN_IF_ERROR(check_applicable());
  if (!survey_.needs_stop.empty()) return Error{ErrorCode::configuration, stop_warning(survey_)};
  const RunningCompanion companion(host_of(context_), kind);
  // One whose entries were all removed is stopped.
  if (companion.state() == ProcessState::stopped) RETURN_IF_ERROR(companion.check_is_wanted());
  RETURN_IF_ERROR(companions_of(context_, {kind}).restart(timeout, options));
  warn_of_unapplied();
  return {};
}

}  // namespace paxledger::local_cluster
