#include "operations/local_cluster/edits/resize.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "disk/storage/directory.hpp"
#include "operations/local_cluster/deleted_nodes.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/edits/resize_plan.hpp"
#include "operations/local_cluster/edits/rolling_restart.hpp"
#include "operations/local_cluster/nodes/fault_file.hpp"
#include "operations/local_cluster/voters.hpp"

namespace paxledger::local_cluster {
namespace {

bool has_node(const std::vector<NodeId>& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

}  // namespace

std::vector<NodeId> Resize::surplus() const {
  if (!has_roster_) return {};
  std::vector<NodeId> nodes = leaving();
  // The file of a secured machine may be outdated, so only the roster counts there.
  if (configuration().has_keys()) return nodes;
  // The roster of a folder that an earlier release has made may not know all nodes.
  std::vector<NodeId> others = processes_.own_nodes();
  for (const std::uint32_t voter : probe_.newest_status().voters) others.emplace_back(voter);
  for (const NodeId node : others) {
    if (configuration().find(node) == nullptr && !has_node(nodes, node)) nodes.push_back(node);
  }
  return nodes;
}

std::vector<NodeId> Resize::nodes_to_start(bool with_joining) const {
  std::vector<NodeId> nodes = configuration().nodes_here();
  std::erase_if(nodes, [&](NodeId node) {
    if (has_node(leaving(), node)) return !read_identity(configuration(), node);
    return has_node(joining(), node) && !with_joining;
  });
  return nodes;
}

Result<void> Resize::store_roster(const config::Configuration& cluster) const {
  invariant(has_roster_, "only a cluster with a roster changes its nodes by its file");
  return write_roster(cluster, roster_);
}

void Resize::announce() const {
  // A full disk must not prevent a start. The next survey finds the same.
  if (has_roster_) (void)store_roster(configuration());
  for (const NodeId node : joining()) {
    // A marker left by a cluster that never ran would let the node found another cluster.
    std::error_code ignored;
    const storage::DirectoryPaths paths{configuration().node_directory(node).string()};
    std::filesystem::remove(paths.never_started(), ignored);
  }
}

// --- More nodes ----------------------------------------------------------------------------------

Result<std::string> Resize::grow(Restarts restarts, Duration timeout) {
  const std::vector<NodeId> nodes = joining();
  if (nodes.empty()) return std::string();
  const auto postponed = [&nodes](const std::string& reason) {
    return fmt::format("`nodes` is not applied yet, so {} cannot vote: {}", names(nodes), reason);
  };
  ASSIGN_OR_RETURN(obstacle, introduce(restarts, timeout));
  if (!obstacle.empty()) return postponed(obstacle);
  ASSIGN_OR_RETURN(client, probe_.connect());
  const auto add = [&nodes](Voters& voters, const Leader&) {
    for (const NodeId node : nodes) voters.insert(node.value());
  };
  if (const auto changed = change_voters(*client, timeout, add, context_.options().interrupted);
      !changed) {
    if (is_interrupt(changed.error())) return changed.error();
    return postponed(changed.error().message + ". Run `paxledger up` again later");
  }
  for (const NodeId node : nodes) roster_.owed.erase(node);
  invariant(joining().empty(), "all new nodes get their votes at once");
  RETURN_IF_ERROR(store_roster(configuration()));
  context_.tell(fmt::format("added {} to the voters", names(nodes)));
  RETURN_IF_ERROR(probe_.wait_for(nodes, Need::ready, timeout, timeout));
  return std::string();
}

Result<std::string> Resize::introduce(Restarts restarts, Duration timeout) {
  if (restarts == Restarts::none) return std::string("run `paxledger up`");
  const auto answered = probe_.wait_for(joining(), Need::answer, timeout, timeout);
  if (const auto ended = processes_.take_ended(); !ended.empty())
    return Error{ErrorCode::io, ended.front()};
  if (!answered) return answered.error();
  ASSIGN_OR_RETURN(reports, probe_.ask_nodes());
  const std::vector<NodeId> unaware = unaware_nodes(joining(), reports);
  if (unaware.empty()) return std::string();
  if (!processes_.check_not_foreign(unaware)) {
    return "restart the services of " + names(unaware) + ", and run `paxledger up`";
  }
  RETURN_IF_ERROR(check_survives_end(configuration(), unaware));
  if (restarts == Restarts::spare) {
    ASSIGN_OR_RETURN(lack, await_reserve(context_, probe_, unaware));
    if (!lack.empty()) {
      return "the other nodes must restart first, and " + lack +
             " To accept that, run `paxledger restart`";
    }
  }
  context_.tell(
      fmt::format("restarting {} one at a time, to add {}", names(unaware), names(joining())));
  RollingRestart restart(context_, processes_, NodeStarter(context_, processes_, joining()),
                         std::move(reports), timeout);
  RETURN_IF_ERROR(restart.run(unaware));
  return std::string();
}

// --- Fewer nodes ---------------------------------------------------------------------------------

Result<void> Resize::shrink(Duration timeout) {
  const std::vector<NodeId> nodes = surplus();
  auto removed = processes_.check_not_foreign(nodes);
  if (removed) removed = take_votes(nodes, timeout);
  if (removed) return retire(nodes);
  if (is_interrupt(removed.error())) return removed.error();
  return Error{
      removed.error().code,
      fmt::format(
          "`nodes` is not applied, and the cluster keeps "
          "{}: {}. See `paxledger status`, and try again. If "
          "a majority has lost its data, `paxledger recover` makes a new cluster of what is left",
          names(nodes), removed.error().message)};
}

Result<void> Resize::take_votes(const std::vector<NodeId>& nodes, Duration timeout) {
  ASSIGN_OR_RETURN(client, probe_.connect());
  ASSIGN_OR_RETURN(leader, find_leader_within(timeout, *client, context_.options().interrupted));
  std::vector<NodeId> voting = nodes;
  std::erase_if(voting, [&](NodeId node) { return !leader.voters.contains(node.value()); });
  if (voting.empty()) return {};

  const auto until = std::chrono::steady_clock::now() + timeout;
  for (std::string told;;) {
    ASSIGN_OR_RETURN(reports, probe_.ask_nodes());
    RETURN_IF_ERROR(context_.sleep());
    const std::string reason = why_needed(voting, reports);
    if (reason.empty()) break;
    if (std::chrono::steady_clock::now() >= until) return Error{ErrorCode::no_quorum, reason};
    if (std::exchange(told, reason) != reason) context_.tell("waiting, because " + reason);
  }
  // If the file gets these nodes back before they have left, they get their votes back.
  for (const NodeId node : leaving()) {
    if (has_node(voting, node)) roster_.owed.insert(node);
  }
  RETURN_IF_ERROR(store_roster(configuration()));
  const auto remove = [&voting](Voters& voters, const Leader&) {
    for (const NodeId node : voting) voters.erase(node.value());
  };
  RETURN_IF_ERROR(change_voters(*client, timeout, remove, context_.options().interrupted));
  context_.tell(fmt::format("removed {} from the voters", names(voting)));
  return {};
}

Result<void> Resize::retire(const std::vector<NodeId>& nodes) {
  RETURN_IF_ERROR(processes_.end({nodes.begin(), nodes.end()}, false));
  RETURN_IF_ERROR(change_faults(context_, [&](FaultRecord& record) {
    std::erase_if(record.killed, [&](NodeId node) { return has_node(nodes, node); });
    std::erase_if(record.links, [&](const LinkFaultSetting& fault) {
      return has_node(nodes, fault.from) || has_node(nodes, fault.to);
    });
  }));
  const auto is_retired = [&](const config::NodeEntry& node) { return has_node(nodes, node.id); };
  config::Configuration rest = configuration();
  std::erase_if(rest.written_nodes, is_retired);
  std::erase_if(roster_.leaving, is_retired);
  std::erase_if(roster_.owed, [&](NodeId node) { return has_node(nodes, node); });
  RETURN_IF_ERROR(store_roster(rest));
  for (const NodeId node : nodes) {
    std::error_code ignored;
    std::filesystem::remove(record_file(node_pid_file(configuration(), node)), ignored);
    const std::filesystem::path folder = configuration().node_directory(node);
    const bool has_folder = std::filesystem::exists(folder, ignored);
    context_.tell(names({node}) + " has left the cluster" +
                  (has_folder ? "; its data stays in " + folder.string() : ""));
  }
  return {};
}

Result<bool> Resize::retire_spare(std::vector<NodeId> nodes) {
  const client::NodeStatus status = probe_.newest_status();
  std::erase_if(nodes, [&](NodeId node) {
    return !has_node(leaving(), node) || !status.is_serving() || status.has_voter(node.value());
  });
  if (nodes.empty()) return false;
  RETURN_IF_ERROR(retire(nodes));
  return true;
}

}  // namespace paxledger::local_cluster
