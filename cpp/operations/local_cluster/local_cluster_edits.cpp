// Brings a cluster in line with its file (docs/decisions/0115 and 0116).
//
// Each command that starts nodes reads the file again and surveys it (edits/survey.hpp). `up` then
// adds nodes, and warns of the other edits. `restart_all` and `apply` also replace processes and
// remove nodes, or else fail. Nodes are added before others leave, and the voters change only while
// every running node knows all of them.

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/try.hpp"
#include "disk/storage/directory.hpp"
#include "operations/local_cluster/companions/supervisor.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "operations/local_cluster/deleted_nodes.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/edits/resize_plan.hpp"
#include "operations/local_cluster/edits/survey.hpp"
#include "operations/local_cluster/local_cluster.hpp"

namespace paxledger::local_cluster {
namespace {

bool is_interrupt(const Error& error) {
  return error.code == ErrorCode::shutting_down;
}

bool has_node(const std::vector<NodeId>& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

}  // namespace

// --- The file -----------------------------------------------------------------------------------

Result<config::Configuration> LocalCluster::with_overrides(config::Configuration file) const {
  if (overrides_.empty()) return file;
  auto changed = config::with_settings(file, overrides_);
  if (changed) return changed;
  config::Keys keys;
  for (const auto& [key, value] : overrides_) keys.insert(key);
  return Error{ErrorCode::configuration, fmt::format("cannot apply the argument for {}: {}",
                                                     key_list(keys), changed.error().message)};
}

Result<void> LocalCluster::override_settings(config::Settings settings) {
  overrides_ = std::move(settings);
  ASSIGN_OR_RETURN(changed, with_overrides(configuration_));
  configuration_ = std::move(changed);
  return {};
}

Result<void> LocalCluster::check_overrides_count() const {
  if (overrides_.empty()) return {};
  ASSIGN_OR_RETURN(wanted, with_overrides(configuration_));
  config::Keys ignored;
  for (const NodeId node : configuration_.nodes_here()) {
    if (state_of(node) == ProcessState::stopped) continue;
    auto changed = changes_since_start(pid_file(node), process(node).pid, wanted);
    if (!changed) {
      // A service has no record, and reads the file itself.
      ASSIGN_OR_RETURN(file, config::read_configuration(configuration_.file));
      changed = config::changed_keys(file, wanted);
    }
    for (const auto& [key, value] : overrides_) {
      if (changed->contains(key)) ignored.insert(key);
    }
  }
  if (ignored.empty()) return {};
  return Error{ErrorCode::configuration,
               fmt::format("cannot apply the argument for {} to nodes that another program has "
                           "started; stop them first, or leave the argument out",
                           key_list(ignored))};
}

Result<void> LocalCluster::survey_file(Survey& survey) {
  if (auto file = config::read_configuration(configuration_.file)) {
    ASSIGN_OR_RETURN(wanted, with_overrides(std::move(*file)));
    ASSIGN_OR_RETURN(fresh, survey_edits(wanted));
    survey = std::move(fresh);
    configuration_ = survey.configuration;
  } else {
    survey = {};
    survey.obstacle = "the nodes keep their settings: " + file.error().message;
  }
  joining_ = survey.joining();
  return {};
}

Result<ControlLock> LocalCluster::take_control(Survey& survey, Unapplied unapplied) {
  // A node whose pid file is gone too counts as stopped, and would be started a second time.
  std::vector<NodeId> unrecorded = nodes_without_files(configuration_);
  std::erase_if(unrecorded, [this](NodeId node) { return find_process(node).has_value(); });
  if (!unrecorded.empty()) {
    return Error{ErrorCode::bad_request,
                 "no node was started: " + rescue_advice(configuration_, unrecorded)};
  }
  const std::filesystem::path folder = configuration_.data_dir;
  ASSIGN_OR_RETURN(control, lock("control.lock"));
  RETURN_IF_ERROR(survey_file(survey));
  const std::string& reason = survey.obstacle.empty() ? survey.futile_edit : survey.obstacle;
  if (unapplied == Unapplied::fail && !reason.empty()) {
    return Error{ErrorCode::configuration, reason};
  }
  for (const std::string& remark : survey.remarks) warn(remark);
  if (!survey.obstacle.empty()) warn(survey.obstacle);
  std::error_code missing;
  if (std::filesystem::equivalent(folder, configuration_.data_dir, missing)) return control;
  return lock("control.lock");
}

void LocalCluster::announce(const Survey& survey) const {
  // A full disk must not prevent a start. The next survey finds the same.
  if (survey.roster) (void)write_roster(configuration_, *survey.roster);
  for (const NodeId node : survey.joining()) {
    // A marker left by a cluster that never ran would let the node found another cluster.
    std::error_code ignored;
    const storage::DirectoryPaths paths{configuration_.node_directory(node).string()};
    std::filesystem::remove(paths.never_started(), ignored);
  }
}

std::vector<NodeId> LocalCluster::nodes_to_start(const Survey& survey) const {
  const std::vector<NodeId> leaving = survey.leaving();
  std::vector<NodeId> nodes = configuration_.nodes_here();
  std::erase_if(nodes, [&](NodeId node) {
    if (has_node(leaving, node)) return !read_identity(configuration_, node);
    return has_node(joining_, node) && !may_restart_;
  });
  return nodes;
}

void LocalCluster::warn_of_unapplied_edits(const Survey& survey) const {
  if (!survey.obstacle.empty()) return;
  if (!survey.needs_stop.empty()) return warn(stop_warning(survey));
  const std::vector<NodeId> foreign = foreign_nodes();
  if (const Outdated outdated = find_outdated(configuration_, foreign); !outdated.empty()) {
    warn(outdated.text(configuration_) + (foreign.empty() ? "; `paxledger restart` applies it"
                                                          : "; restart the services to apply it"));
  }
  if (const auto leaving = surplus_nodes(survey); !leaving.empty()) {
    warn(leaving_warning(configuration_, leaving));
  }
  const auto& highest = configuration_.cluster_version;
  if (!highest) return;
  const auto versions = newest_status().versions;
  if (versions && versions->cluster > highest->value()) {
    warn(fmt::format("`cluster_version` cannot lower the version, which is {}; set it to that",
                     versions->cluster));
  }
}

// --- Applying it --------------------------------------------------------------------------------

Result<void> LocalCluster::apply(Duration timeout) {
  Survey survey;
  ASSIGN_OR_RETURN(control, take_control(survey, Unapplied::fail));
  if (!is_running()) RETURN_IF_ERROR(write_fault_record(fault_file(), {}));
  if (!survey.needs_stop.empty()) RETURN_IF_ERROR(check_zeromq_can_end());
  RETURN_IF_ERROR(stop_outdated(survey));
  RETURN_IF_ERROR(bring_up(survey, timeout, false, Unapplied::fail));
  if (!surplus_nodes(survey).empty()) {
    RETURN_IF_ERROR(shrink(survey, timeout));
    RETURN_IF_ERROR(stop_outdated(survey));
    RETURN_IF_ERROR(bring_up(survey, timeout, false, Unapplied::fail));
  }
  const CompanionKind zeromq = zeromq_front_kind();
  if (survey.obstacle.empty() &&
      std::ranges::count(find_outdated(configuration_).companions, zeromq.label) > 0) {
    RETURN_IF_ERROR(check_zeromq_can_end());
    RETURN_IF_ERROR(replace_zeromq(timeout));
  }
  warn_of_unapplied_edits(survey);
  return check_overrides_count();
}

Result<void> LocalCluster::stop_outdated(Survey& survey) {
  if (!survey.obstacle.empty()) return {};
  const Outdated outdated = find_outdated(configuration_);
  if (outdated.empty() && survey.needs_stop.empty()) return {};
  if (survey.needs_stop.empty()) {
    tell(outdated.text(configuration_) + "; restarting");
    // The ZeroMQ front buffers meanwhile, and apply() replaces it without a pause.
    RETURN_IF_ERROR(companions_but_zeromq().stop(false));
    return end({outdated.nodes.begin(), outdated.nodes.end()}, false);
  }
  tell("writes stop for a moment, because all nodes must get the new " +
       key_list(survey.needs_stop) + " at the same time");
  RETURN_IF_ERROR(end_all(false));
  return survey_file(survey);
}

Result<void> LocalCluster::change_nodes(Survey& survey, Duration timeout) {
  const bool needs_stop = !survey.needs_stop.empty();
  if (needs_stop && protects_messages_) RETURN_IF_ERROR(check_zeromq_can_end());
  if (needs_stop) RETURN_IF_ERROR(stop_outdated(survey));
  announce(survey);
  if (!needs_stop && joining_.empty() && surplus_nodes(survey).empty()) return {};
  const auto served = start_all(nodes_to_start(survey), Need::ready, timeout);
  if (!served) {
    // A node may be leaving because it no longer starts.
    if (is_interrupt(served.error()) || survey.leaving().empty()) return served.error();
    tell("warning: " + served.error().message);
  }
  RETURN_IF_ERROR(grow(survey, timeout, Unapplied::fail));
  if (surplus_nodes(survey).empty()) return {};
  return shrink(survey, timeout);
}

// --- More nodes ---------------------------------------------------------------------------------

Result<void> LocalCluster::grow(Survey& survey, Duration timeout, Unapplied unapplied) {
  if (joining_.empty()) return {};
  const auto postpone = [&](const std::string& reason) -> Result<void> {
    const std::string text =
        fmt::format("`nodes` is not applied yet, so {} cannot vote: {}", names(joining_), reason);
    if (unapplied == Unapplied::fail) return Error{ErrorCode::no_quorum, text};
    warn(text);
    return {};
  };
  if (!may_restart_) return postpone("run `paxledger up`");
  auto answered = wait_for(joining_, Need::answer, timeout, timeout);
  if (const auto ended = take_ended(); !ended.empty()) return Error{ErrorCode::io, ended.front()};
  if (!answered) return answered;
  ASSIGN_OR_RETURN(reports, ask_nodes());
  std::vector<NodeId> unaware = unaware_nodes(joining_, reports);
  if (!check_not_foreign(unaware)) {
    return postpone("restart the services of " + names(unaware) + ", and run `paxledger up`");
  }
  if (!unaware.empty() && unapplied == Unapplied::warn) {
    ASSIGN_OR_RETURN(lack, await_reserve(unaware));
    if (!lack.empty()) {
      return postpone("the other nodes must restart first, and " + lack +
                      " To accept that, run `paxledger restart`");
    }
  }
  if (!unaware.empty()) {
    tell(fmt::format("restarting {} one at a time, to add {}", names(unaware), names(joining_)));
    RETURN_IF_ERROR(restart_nodes(reports, unaware, timeout));
  }
  ASSIGN_OR_RETURN(client, connect());
  const auto add = [this](Voters& voters, const Leader&) {
    for (const NodeId node : joining_) voters.insert(node.value());
  };
  if (const auto changed = change_voters(*client, timeout, add, interrupted_); !changed) {
    if (is_interrupt(changed.error())) return changed.error();
    return postpone(changed.error().message + ". Run `paxledger up` again later");
  }
  const std::vector<NodeId> joined = std::exchange(joining_, {});
  for (const NodeId node : joined) survey.roster->owed.erase(node);
  RETURN_IF_ERROR(write_roster(configuration_, *survey.roster));
  tell(fmt::format("added {} to the voters", names(joined)));
  return wait_for(joined, Need::ready, timeout, timeout);
}

// --- Fewer nodes --------------------------------------------------------------------------------

std::vector<NodeId> LocalCluster::surplus_nodes(const Survey& survey) const {
  if (!survey.roster) return {};
  std::vector<NodeId> surplus = survey.leaving();
  // The file of a secured machine may be outdated, so only the roster counts there.
  if (configuration_.has_keys()) return surplus;
  // The roster of a folder that an earlier release has made may not know all nodes.
  std::vector<NodeId> others = own_nodes();
  for (const std::uint32_t voter : newest_status().voters) others.emplace_back(voter);
  for (const NodeId node : others) {
    if (configuration_.find(node) == nullptr && !has_node(surplus, node)) surplus.push_back(node);
  }
  return surplus;
}

Result<void> LocalCluster::shrink(Survey& survey, Duration timeout) {
  const std::vector<NodeId> leaving = surplus_nodes(survey);
  auto removed = check_not_foreign(leaving);
  if (removed) removed = take_votes(survey, leaving, timeout);
  if (removed) return retire(survey, leaving);
  if (is_interrupt(removed.error())) return removed.error();
  return Error{removed.error().code, fmt::format("`nodes` is not applied, and the cluster keeps "
                                                 "{}: {}. See `paxledger status`, and try again",
                                                 names(leaving), removed.error().message)};
}

Result<void> LocalCluster::take_votes(Survey& survey, const std::vector<NodeId>& leaving,
                                      Duration timeout) {
  ASSIGN_OR_RETURN(client, connect());
  ASSIGN_OR_RETURN(leader, find_leader_within(timeout, *client, interrupted_));
  std::vector<NodeId> voting = leaving;
  std::erase_if(voting, [&](NodeId node) { return !leader.voters.contains(node.value()); });
  if (voting.empty()) return {};

  const auto until = std::chrono::steady_clock::now() + timeout;
  for (std::string told;;) {
    ASSIGN_OR_RETURN(reports, ask_nodes());
    RETURN_IF_ERROR(sleep());
    const std::string reason = why_needed(voting, reports);
    if (reason.empty()) break;
    if (std::chrono::steady_clock::now() >= until) return Error{ErrorCode::no_quorum, reason};
    if (std::exchange(told, reason) != reason) tell("waiting, because " + reason);
  }
  // If the file gets these nodes back before they have left, they get their votes back.
  for (const NodeId node : survey.leaving()) {
    if (has_node(voting, node)) survey.roster->owed.insert(node);
  }
  RETURN_IF_ERROR(write_roster(configuration_, *survey.roster));
  const auto remove = [&voting](Voters& voters, const Leader&) {
    for (const NodeId node : voting) voters.erase(node.value());
  };
  RETURN_IF_ERROR(change_voters(*client, timeout, remove, interrupted_));
  tell(fmt::format("removed {} from the voters", names(voting)));
  return {};
}

Result<void> LocalCluster::retire(Survey& survey, const std::vector<NodeId>& nodes) {
  RETURN_IF_ERROR(end({nodes.begin(), nodes.end()}, false));
  RETURN_IF_ERROR(change_faults([&](FaultRecord& record) {
    std::erase_if(record.killed, [&](NodeId node) { return has_node(nodes, node); });
    std::erase_if(record.links, [&](const LinkFaultSetting& fault) {
      return has_node(nodes, fault.from) || has_node(nodes, fault.to);
    });
  }));
  const auto is_retired = [&](const config::NodeEntry& node) { return has_node(nodes, node.id); };
  config::Configuration rest = configuration_;
  std::erase_if(rest.written_nodes, is_retired);
  std::erase_if(survey.roster->leaving, is_retired);
  std::erase_if(survey.roster->owed, [&](NodeId node) { return has_node(nodes, node); });
  RETURN_IF_ERROR(write_roster(rest, *survey.roster));
  for (const NodeId node : nodes) {
    std::error_code ignored;
    std::filesystem::remove(record_file(pid_file(node)), ignored);
    const std::filesystem::path folder = configuration_.node_directory(node);
    const bool has_folder = std::filesystem::exists(folder, ignored);
    tell(names({node}) + " has left the cluster" +
         (has_folder ? "; its data stays in " + folder.string() : ""));
  }
  return survey_file(survey);
}

Result<void> LocalCluster::retire_spare(Survey& survey, std::vector<NodeId> nodes) {
  const client::NodeStatus status = newest_status();
  const std::vector<NodeId> leaving = survey.leaving();
  std::erase_if(nodes, [&](NodeId node) {
    return !has_node(leaving, node) || !status.is_ready() || status.has_voter(node.value());
  });
  return nodes.empty() ? Result<void>() : retire(survey, nodes);
}

// --- What runs ----------------------------------------------------------------------------------

std::vector<NodeId> LocalCluster::own_nodes() const {
  std::vector<NodeId> nodes = configuration_.nodes_here();
  for (const NodeId node : started_nodes(configuration_.data_dir)) {
    if (!has_node(nodes, node) && check_identity(node)) nodes.push_back(node);
  }
  return nodes;
}

bool LocalCluster::has_child() const {
  return std::ranges::any_of(own_nodes(), [this](NodeId node) {
    const auto found = find_process(node);
    return found && found->option("--die-with-parent") == std::to_string(::getpid());
  });
}

}  // namespace paxledger::local_cluster
