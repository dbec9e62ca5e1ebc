#include "operations/local_cluster/edits/rolling_restart.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "disk/storage/directory.hpp"
#include "operations/health/health.hpp"
#include "operations/health/upkeep_health.hpp"
#include "operations/local_cluster/edits/restart_plan.hpp"

namespace paxledger::local_cluster {
namespace {

// A node that has just got ready needs a moment until it votes, and all others hear it. If one peer
// stays silent, the node first waits three election timeouts for it.
Duration reserve_timeout(const Timing& timing) {
  return 3 * timing.election_timeout + std::chrono::seconds(2);
}

}  // namespace

Result<std::string> await_reserve(const Context& context, const NodeProbe& probe,
                                  const std::vector<NodeId>& nodes) {
  const auto until =
      std::chrono::steady_clock::now() + reserve_timeout(context.configuration().timing);
  for (;;) {
    ASSIGN_OR_RETURN(reports, probe.ask_nodes());
    RETURN_IF_ERROR(context.sleep());
    const auto warning = restart_warning(nodes, reports);
    if (!warning || std::chrono::steady_clock::now() >= until) return warning.value_or("");
  }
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

Result<void> RollingRestart::run(const std::vector<NodeId>& nodes) {
  left_ = nodes;
  if (const auto warning = health::missing_messages_warning(reports_))
    context_.tell("warning: " + *warning + ", and continues after the restart");
  auto early = restart_unhealthy();
  if (!early) {
    if (is_interrupt(early.error()) || early.error().code == ErrorCode::configuration) return early;
    context_.tell("warning: " + early.error().message);
  }
  // A restart does not mend a lossy link, but the nodes forget it until the next large write.
  const bool loses_data = std::ranges::count(health::assess(reports_).attention, "loses_data",
                                             &health::Health::Problem::kind) > 0;
  if (early && !loses_data && left_.size() < nodes.size()) {
    ASSIGN_OR_RETURN(lack, await_reserve(context_, probe_, left_));
    if (!lack.empty()) context_.tell("warning: " + lack);
  } else if (const auto warning = restart_warning(left_, reports_)) {
    context_.tell("warning: " + *warning);
  }
  for (const NodeId node : nodes) {
    if (std::ranges::count(left_, node) > 0 || processes_.state_of(node) != ProcessState::running) {
      RETURN_IF_ERROR(replace(node));
    }
    RETURN_IF_ERROR(await_ready(node));
  }
  invariant(left_.empty(), "a rolling restart that succeeds has restarted every node");
  return {};
}

Result<void> RollingRestart::restart_unhealthy() {
  // All of these start before the first wait, because a majority may need several of them.
  std::vector<NodeId> halted = left_;
  std::erase_if(halted,
                [this](NodeId node) { return processes_.state_of(node) == ProcessState::running; });
  for (const NodeId node : halted) RETURN_IF_ERROR(replace(node));
  for (const NodeId node : halted) RETURN_IF_ERROR(await_ready(node));

  for (const NodeId node : unhealthy_voters(left_, reports_)) {
    RETURN_IF_ERROR(replace(node));
    RETURN_IF_ERROR(await_ready(node));
  }
  return {};
}

Result<void> RollingRestart::replace(NodeId node) {
  std::erase(left_, node);
  RETURN_IF_ERROR(check_node(context_.configuration(), node));
  RETURN_IF_ERROR(processes_.check_not_foreign({node}));
  RETURN_IF_ERROR(processes_.end({node}, false));
  return starter_.start(node);
}

Result<void> RollingRestart::await_ready(NodeId node) const {
  return probe_.wait_for({node}, Need::ready, timeout_, timeout_);
}

// The cause comes from the reports before the restart, because a new process has not noticed it
// yet.
Error RollingRestart::explain(Error error) const {
  if (is_interrupt(error)) return error;
  const health::Health health = health::assess(reports_);
  if (!health.attention.empty()) {
    error.message += "\nThe status before the restart: " + health.advice;
  }
  if (!left_.empty()) error.message += "\nNot restarted: " + names(left_) + ".";
  return error;
}

}  // namespace paxledger::local_cluster
