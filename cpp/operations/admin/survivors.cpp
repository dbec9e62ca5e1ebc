#include "operations/admin/survivors.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>

#include "base/try.hpp"
#include "operations/backup/restore/stored_state.hpp"

namespace paxledger::admin {
namespace {

Survivor running_survivor(NodeId node, const health::NodeReport& status) {
  return {.node = node,
          .runs = true,
          .votes = !status.non_voting || status.awaits_peers,
          .repairs = status.repairing,
          .disk_full = status.has_full_disk(),
          .height = status.height,
          .epoch = status.epoch,
          .voters = status.voters.size()};
}

Result<Survivor> stopped_survivor(const config::Configuration& configuration, NodeId node) {
  ASSIGN_OR_RETURN(stored, backup::read_state_of_node(configuration, node));
  const auto& membership = stored.state.membership();
  // Damage may hide the block that made it a voter.
  const bool is_damaged = !stored.warnings.empty();
  return Survivor{.node = node,
                  .votes = membership.contains(node) || is_damaged,
                  .height = stored.state.height().value(),
                  .epoch = membership.epoch().value(),
                  .voters = membership.voters().size(),
                  .warnings = stored.warnings};
}

bool is_majority(const std::vector<Survivor>& survivors, bool with_stopped) {
  if (survivors.empty()) return false;
  const auto able = std::ranges::count_if(
      survivors, [&](const Survivor& each) { return each.votes && (each.runs || with_stopped); });
  return static_cast<std::size_t>(able) >
         std::ranges::max(survivors, {}, &Survivor::epoch).voters / 2;
}

}  // namespace

Result<std::vector<Survivor>> find_survivors(const Connect& connect) {
  ASSIGN_OR_RETURN(connection, connect());
  const config::Configuration& configuration = *connection.configuration;
  const auto ready = connection.client
                         ->get("paxledger/ready", kv::Consistency::linearizable,
                               {.deadline = std::chrono::seconds(2)})
                         .get();
  if (ready.ok() || ready.code == ErrorCode::not_found) {
    return Error{ErrorCode::bad_request,
                 "the cluster serves; `paxledger member replace N` replaces a lost node"};
  }
  local_cluster::LocalCluster cluster(configuration, {});
  const auto reports = node_status(connection);
  std::vector<Survivor> survivors;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    const NodeId node = configuration.nodes[i].id;
    const std::string& process = reports[i].process;  // empty for a node on another machine
    const bool answers = reports[i].is_reachable;
    if ((answers && process == "stopped") || cluster.is_foreign(node)) {
      return Error{ErrorCode::bad_request,
                   fmt::format("a service runs node {}: stop it first. After the recovery, use "
                               "`paxledger down`, and start the service",
                               node.value())};
    }
    if (!answers &&
        (process.empty() || !std::filesystem::exists(configuration.node_directory(node)))) {
      continue;
    }
    auto found =
        answers ? running_survivor(node, reports[i]) : stopped_survivor(configuration, node);
    if (!found) {
      return Error{found.error().code,
                   fmt::format("cannot read node {}: {}. Correct that, or move its folder away",
                               node.value(), found.error().message)};
    }
    found->is_here = !process.empty();
    survivors.push_back(*found);
  }
  return survivors;
}

Result<std::vector<Survivor>> rule_out_majority(const Connect& connect,
                                                local_cluster::LocalCluster& cluster) {
  ASSIGN_OR_RETURN(survivors, find_survivors(connect));
  if (is_majority(survivors, true) && !is_majority(survivors, false)) {
    for (const Survivor& each : survivors) {
      if (each.votes && !each.runs) (void)cluster.start(each.node);
    }
    ASSIGN_OR_RETURN(started, find_survivors(connect));
    survivors = std::move(started);
  }
  // A node may vote again after its repair, so wait as long as that gains blocks.
  bool gains = true;
  while (gains && std::ranges::any_of(survivors, &Survivor::repairs)) {
    ASSIGN_OR_RETURN(later, find_survivors(connect));
    gains = !std::ranges::equal(survivors, later, {}, &Survivor::height, &Survivor::height);
    survivors = std::move(later);
  }
  if (is_majority(survivors, false)) {
    return Error{ErrorCode::bad_request,
                 "a majority of the nodes runs; wait until they have a leader"};
  }
  std::ranges::stable_sort(survivors, std::greater(), &Survivor::height);
  return survivors;
}

Result<void> rule_out_newer_state(const std::vector<Survivor>& survivors, Height height) {
  for (const Survivor& each : survivors) {
    if (!each.runs || each.height <= height.value()) continue;
    if (!each.is_here) {
      return Error{ErrorCode::bad_request,
                   fmt::format("node {} has the longest history; run this command on its machine",
                               each.node.value())};
    }
    if (each.disk_full) {
      return Error{ErrorCode::bad_request,
                   fmt::format("the disk of node {} is full, so its newest blocks may be only in "
                               "its memory; make room, and leave it running",
                               each.node.value())};
    }
    return Error{ErrorCode::damaged,
                 fmt::format("node {0} has applied {1} blocks, but the files end at {2}. Save its "
                             "keys with `paxledger scan --node {0} --consistency local -o jsonl`. "
                             "Then run `paxledger down`, and repeat this command",
                             each.node.value(), each.height, height.value())};
  }
  if (height > Height(0)) return {};
  return Error{ErrorCode::no_quorum,
               "no node with data is here or answers; `paxledger status` shows them"};
}

}  // namespace paxledger::admin
