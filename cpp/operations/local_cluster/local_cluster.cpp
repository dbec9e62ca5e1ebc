#include "operations/local_cluster/local_cluster.hpp"

#include <utility>

#include "base/try.hpp"
#include "operations/local_cluster/companions/companions.hpp"
#include "operations/local_cluster/companions/running_companion.hpp"
#include "operations/local_cluster/deleted_nodes.hpp"
#include "operations/local_cluster/edits/control.hpp"
#include "operations/local_cluster/shutdown.hpp"
#include "operations/local_cluster/voters.hpp"

namespace paxledger::local_cluster {

LocalCluster::LocalCluster(config::Configuration configuration, Options options)
    : context_(std::move(configuration), std::move(options)),
      processes_(context_),
      probe_(context_, processes_) {}

// --- All nodes ----------------------------------------------------------------------------------

Result<void> LocalCluster::up(Duration timeout, const UpOptions& options) {
  ASSIGN_OR_RETURN(control, Control::take(context_, processes_));
  return control->up(timeout, options);
}

Result<void> LocalCluster::apply(Duration timeout) {
  ASSIGN_OR_RETURN(control, Control::take(context_, processes_));
  return control->apply(timeout);
}

Result<void> LocalCluster::restart_all(Duration timeout, const RestartOptions& options) {
  RETURN_IF_ERROR(processes_.check_not_foreign(configuration().nodes_here()));
  ASSIGN_OR_RETURN(control, Control::take(context_, processes_));
  return control->restart_all(timeout, options);
}

Result<std::size_t> LocalCluster::down(DataLoss loss) {
  return Shutdown(context_, processes_).down(loss);
}

Result<void> LocalCluster::check_stop_loses_nothing() {
  return Shutdown(context_, processes_).check_loses_nothing();
}

Result<void> LocalCluster::end_all(bool kill) {
  return Shutdown(context_, processes_).end_all(kill, companion_kinds());
}

// --- One node -----------------------------------------------------------------------------------

Result<void> LocalCluster::start(NodeId node) {
  RETURN_IF_ERROR(check_node(configuration(), node));
  ASSIGN_OR_RETURN(control, Control::take(context_, processes_));
  return control->start(node);
}

Result<void> LocalCluster::stop(NodeId node) {
  RETURN_IF_ERROR(check_node(configuration(), node));
  RETURN_IF_ERROR(processes_.check_not_foreign({node}));
  RETURN_IF_ERROR(check_survives_end(configuration(), {node}));
  return processes_.end({node}, false);
}

Result<void> LocalCluster::restart(NodeId node) {
  RETURN_IF_ERROR(stop(node));
  return start(node);
}

Result<void> LocalCluster::set_vote(NodeId node, bool votes, Duration timeout) {
  ASSIGN_OR_RETURN(client, probe_.connect());
  const auto edit = [=](Voters& voters, const Leader&) {
    if (votes) {
      voters.insert(node.value());
    } else {
      voters.erase(node.value());
    }
  };
  RETURN_IF_ERROR(change_voters(*client, timeout, edit, context_.options().interrupted));
  return {};
}

Result<MovedLead> LocalCluster::lead(NodeId node, Duration timeout) {
  ASSIGN_OR_RETURN(client, probe_.connect());
  auto moved = move_lead(*client, node, timeout, context_.options().interrupted);
  if (moved || moved.error().code != ErrorCode::compare_failed) return moved;
  return Error{ErrorCode::no_quorum, moved.error().message};
}

// --- One companion ------------------------------------------------------------------------------

Result<void> LocalCluster::signal_companion(const CompanionKind& kind, int number) {
  return RunningCompanion(host_of(context_), kind).signal(number);
}

Result<void> LocalCluster::start_companion(const CompanionKind& kind, Duration timeout) {
  ASSIGN_OR_RETURN(control, Control::take(context_, processes_));
  return control->start_companion(kind, timeout);
}

Result<void> LocalCluster::restart_companion(const CompanionKind& kind, Duration timeout,
                                             const RestartOptions& options) {
  ASSIGN_OR_RETURN(control, Control::take(context_, processes_));
  return control->restart_companion(kind, timeout, options);
}

ProcessState LocalCluster::companion_state(const CompanionKind& kind) {
  return RunningCompanion(host_of(context_), kind).state();
}

}  // namespace paxledger::local_cluster
