// The rolling restart. It has two passes. The first one restarts the nodes that the cluster cannot
// count on, so that it can spare the healthy ones afterwards. The second one takes all nodes in the
// order of the file, restarts each that is left, and ends at the first that does not get ready.
//
// A failure of the first pass is only a warning, because such a node may need the others to apply a
// changed cluster.yaml first.

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>

#include "base/try.hpp"
#include "disk/storage/directory.hpp"
#include "operations/health/health.hpp"
#include "operations/local_cluster/companions/supervisor.hpp"
#include "operations/local_cluster/edits/survey.hpp"
#include "operations/local_cluster/local_cluster.hpp"
#include "operations/local_cluster/restart_plan.hpp"

namespace paxledger::local_cluster {
namespace {

// A node that has just got ready needs a moment until it votes, and all others hear it. If one peer
// stays silent, the node first waits three election timeouts for it.
Duration reserve_timeout(const Timing& timing) {
  return 3 * timing.election_timeout + std::chrono::seconds(2);
}

// The cause comes from the reports before the restart, because a new process has not noticed it
// yet.
Error explain_failure(Error error, const std::vector<health::NodeReport>& before,
                      const std::vector<NodeId>& left) {
  if (error.code == ErrorCode::shutting_down) return error;
  const health::Health health = health::assess(before);
  if (!health.attention.empty())
    error.message += "\nThe status before the restart: " + health.advice;
  if (!left.empty()) error.message += "\nNot restarted: " + names(left) + ".";
  return error;
}

// A node whose directory was deleted has its data only in memory, and needs the others afterwards.
Result<void> check_survives_restart(const config::Configuration& configuration,
                                    const std::vector<health::NodeReport>& reports) {
  std::vector<NodeId> deleted;
  for (const health::NodeReport& report : reports) {
    // A node reports the same if its folder was moved, and a restart mends that.
    const storage::DirectoryPaths paths{configuration.node_directory(NodeId(report.node)).string()};
    std::error_code unknown;
    if (report.directory_deleted && !std::filesystem::exists(paths.log(), unknown)) {
      deleted.emplace_back(report.node);
    }
  }
  if (2 * deleted.size() < reports.size()) return {};
  return Error{ErrorCode::bad_request,
               "no node was restarted, because the files of " + names(deleted) +
                   " were deleted, and no majority would have the data afterwards. Save it with "
                   "`paxledger backup`. Then `paxledger down --accept-data-loss` stops the nodes"};
}

}  // namespace

Result<void> LocalCluster::restart_all(Duration timeout) {
  // Before a node is stopped.
  RETURN_IF_ERROR(check_not_foreign(configuration_.nodes_here()));
  Survey survey;
  ASSIGN_OR_RETURN(control, take_control(survey, Unapplied::fail));
  ASSIGN_OR_RETURN(reports, ask_nodes());
  RETURN_IF_ERROR(check_survives_restart(configuration_, reports));
  for (const health::NodeReport& report : reports) {
    RETURN_IF_ERROR(check_peer_protocol(NodeId(report.node), report));
  }
  started_.clear();
  const std::vector<NodeId> before = configuration_.node_ids();
  RETURN_IF_ERROR(change_nodes(survey, timeout));
  if (!started_.empty() || before != configuration_.node_ids()) {
    ASSIGN_OR_RETURN(newer, ask_nodes());
    reports = std::move(newer);
  }
  std::vector<NodeId> left = configuration_.nodes_here();
  const Outdated outdated = find_outdated(configuration_);
  for (const Started& each : started_) {
    if (std::ranges::count(outdated.nodes, each.node) == 0) std::erase(left, each.node);
  }
  if (const auto restarted = restart_nodes(reports, left, timeout); !restarted) {
    return explain_failure(restarted.error(), reports, left);
  }
  RETURN_IF_ERROR(companions_but_zeromq().restart(timeout));
  // The front comes last, because the restarted nodes may take what it holds, as with a higher
  // data limit.
  if (auto replaced = replace_zeromq(timeout); !replaced) {
    if (replaced.error().code != ErrorCode::shutting_down) tell("the nodes have restarted");
    return replaced.error();
  }
  warn_of_unapplied_edits(survey);
  return {};
}

Result<void> LocalCluster::restart_nodes(const std::vector<health::NodeReport>& reports,
                                         std::vector<NodeId>& left, Duration timeout) {
  const std::vector<NodeId> all = left;
  auto early = restart_unhealthy(reports, left, timeout);
  if (!early) {
    const ErrorCode code = early.error().code;
    if (code == ErrorCode::shutting_down || code == ErrorCode::configuration) return early;
    tell("warning: " + early.error().message);
  }
  // A restart does not mend a lossy link, but the nodes forget it until the next large write.
  const bool loses_data = std::ranges::count(health::assess(reports).attention, "loses_data",
                                             &health::Health::Problem::kind) > 0;
  if (early && !loses_data && left.size() < all.size()) {
    ASSIGN_OR_RETURN(lack, await_reserve(left));
    if (!lack.empty()) tell("warning: " + lack);
  } else if (const auto warning = restart_warning(left, reports)) {
    tell("warning: " + *warning);
  }
  for (const NodeId node : all) {
    if (std::erase(left, node) > 0 || state_of(node) != ProcessState::running) {
      RETURN_IF_ERROR(replace(node));
    }
    RETURN_IF_ERROR(wait_for({node}, Need::ready, timeout, timeout));
  }
  return {};
}

Result<void> LocalCluster::restart_unhealthy(const std::vector<health::NodeReport>& reports,
                                             std::vector<NodeId>& left, Duration timeout) {
  // All of these start before the first wait, because a majority may need several of them.
  std::vector<NodeId> halted = left;
  std::erase_if(halted, [this](NodeId node) { return state_of(node) == ProcessState::running; });
  for (const NodeId node : halted) {
    std::erase(left, node);
    RETURN_IF_ERROR(replace(node));
  }
  for (const NodeId node : halted) RETURN_IF_ERROR(wait_for({node}, Need::ready, timeout, timeout));

  for (const NodeId node : unhealthy_voters(left, reports)) {
    std::erase(left, node);
    RETURN_IF_ERROR(replace(node));
    RETURN_IF_ERROR(wait_for({node}, Need::ready, timeout, timeout));
  }
  return {};
}

Result<std::string> LocalCluster::await_reserve(const std::vector<NodeId>& nodes) const {
  const auto until = std::chrono::steady_clock::now() + reserve_timeout(configuration_.timing);
  for (;;) {
    ASSIGN_OR_RETURN(reports, ask_nodes());
    RETURN_IF_ERROR(sleep());
    const auto warning = restart_warning(nodes, reports);
    if (!warning || std::chrono::steady_clock::now() >= until) return warning.value_or("");
  }
}

Result<std::vector<health::NodeReport>> LocalCluster::ask_nodes() const {
  ASSIGN_OR_RETURN(client, connect());
  const std::vector<NodeId> here = configuration_.nodes_here();
  std::vector<health::NodeReport> reports;
  for (const NodeId node : configuration_.node_ids()) {
    const auto status = await(client->admin("status", {}, call_to(node)));
    health::NodeReport report{client::NodeStatus::parse(status.value.view()), status.ok()};
    report.node = node.value();
    if (std::ranges::count(here, node) > 0) report.process = to_string(state_of(node));
    reports.push_back(std::move(report));
  }
  return reports;
}

}  // namespace paxledger::local_cluster
