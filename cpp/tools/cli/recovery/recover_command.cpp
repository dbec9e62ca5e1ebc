// recover: a new cluster with the newest state that this machine has, after a majority was lost.
//
// The state comes from files, because a node that does not vote or is being repaired serves no
// reads, and one with damaged files may not start. The command first rules out everything better:
// a majority that can still form, a node elsewhere that has more, and a running node whose memory
// has more than the files. Only then does it stop a node.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>

#include "base/try.hpp"
#include "core/kv/commands/front_lock.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/user.hpp"
#include "network/config/credentials.hpp"
#include "tools/backup/restore/new_cluster.hpp"
#include "tools/backup/restore/stored_state.hpp"
#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/cluster/upgrade_command.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/membership/owners.hpp"
#include "tools/cli/recovery/backup_commands.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct RecoverArguments {
  bool confirmed = false;
  bool lower_revisions = false;
};

// A node that is left.
struct Survivor {
  NodeId node;
  bool is_here = false;
  bool runs = false;
  // It votes, or may soon. For a node that does not run, its blocks decide this.
  bool votes = false;
  bool repairs = false;
  bool disk_full = false;
  std::uint64_t height = 0;
  std::uint64_t epoch = 0;
  std::size_t voters = 0;
  std::vector<std::string> warnings;
};

Survivor running_survivor(NodeId node, const NodeReport& status) {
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

// Returns the nodes that answer, and those of this machine that have files. Errors: bad_request, if
// the cluster serves, or a node of this machine answers that this program cannot stop; io, since
// files that cannot be read may hold the longest history.
Result<std::vector<Survivor>> find_survivors(const CommonOptions& options) {
  ASSIGN_OR_RETURN(connection, connect(options));
  const config::Configuration& configuration = *connection.configuration;
  const auto ready = connection.client
                         ->get("paxledger/ready", kv::Consistency::linearizable,
                               {.deadline = std::chrono::seconds(2)})
                         .get();
  if (ready.ok() || ready.code == ErrorCode::not_found) {
    return Error{ErrorCode::bad_request,
                 "the cluster serves; `paxledger member replace N` replaces a lost node"};
  }
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  const auto reports = node_status(connection);
  std::vector<Survivor> survivors;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    const NodeId node = configuration.nodes[i].id;
    const std::string& process = reports[i].process;  // It is empty on other machines.
    const bool answers = reports[i].is_reachable;
    if ((answers && process == "stopped") || cluster->is_foreign(node)) {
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

bool is_majority(const std::vector<Survivor>& survivors, bool with_stopped) {
  if (survivors.empty()) return false;
  const auto able = std::ranges::count_if(
      survivors, [&](const Survivor& each) { return each.votes && (each.runs || with_stopped); });
  return static_cast<std::size_t>(able) >
         std::ranges::max(survivors, {}, &Survivor::epoch).voters / 2;
}

// Returns the survivors, the highest first, once it is clear that they form no majority. Starts
// nodes only if they could form one. Errors: those of find_survivors(); bad_request.
Result<std::vector<Survivor>> rule_out_majority(const CommonOptions& options,
                                                local_cluster::LocalCluster& cluster) {
  ASSIGN_OR_RETURN(survivors, find_survivors(options));
  if (is_majority(survivors, true) && !is_majority(survivors, false)) {
    for (const Survivor& each : survivors) {
      if (each.votes && !each.runs) (void)cluster.start(each.node);
    }
    ASSIGN_OR_RETURN(started, find_survivors(options));
    survivors = std::move(started);
  }
  // A node may vote again after its repair, so wait as long as that gains blocks.
  bool gains = true;
  while (gains && std::ranges::any_of(survivors, &Survivor::repairs)) {
    ASSIGN_OR_RETURN(later, find_survivors(options));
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

// Refuses if a running node has more than the files of this machine, which end at `height`.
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

void warn_of_damage(const std::vector<Survivor>& survivors, const backup::StoredState& stored) {
  std::vector<std::string> warnings = stored.warnings;
  for (const Survivor& each : survivors) {
    warnings.insert(warnings.end(), each.warnings.begin(), each.warnings.end());
    if (each.is_here || !each.repairs) continue;
    warnings.push_back(fmt::format(
        "the files of node {} may have more than it reports; compare with `paxledger recover` on "
        "its machine",
        each.node.value()));
  }
  for (const std::string& text : warnings) std::cerr << "warning: " << escape_message(text) << '\n';
}

// Says where the state comes from, where it ends, and what is known to be lost.
std::string describe_recovered(const std::vector<NodeId>& nodes,
                               const backup::StoredState& stored) {
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const NodeId node : nodes) names.push_back(fmt::format("node {}", node.value()));
  const Height height = stored.state.height();
  std::string text = fmt::format("{}, up to block {} and revision {}", fmt::join(names, " and "),
                                 height.value(), stored.state.store().revision().value());
  if (stored.known_through > height) {
    text += fmt::format(
        ". No file here has a usable block {0}, so AT LEAST THE BLOCKS {0} TO {1} ARE LOST",
        height.next().value(), stored.known_through.value());
  }
  return text;
}

// Two kinds of users stay: that of the fronts which start with the new cluster, and the owners of
// accounts, whose fronts would be locked with new credentials.
bool is_kept_user(const kv::Tree& tree, std::string_view key, std::string_view front_user) {
  if (!key.starts_with(kv::kUserPrefix)) return false;
  const std::string_view owner = key.substr(kv::kUserPrefix.size());
  return key == front_user ||
         (kv::user_of_front(tree, owner).is_confined() && tree.find(kv::fronts_key(owner)));
}

Result<void> copy_keys(const kv::Tree& tree, std::string_view front_user,
                       const backup::EarlierData::Put& put, std::size_t& keys,
                       std::size_t& leased_keys) {
  auto cursor = tree.seek("");
  while (const auto entry = cursor.next()) {
    if (backup::is_front_entry(*entry) || is_kept_user(tree, entry->key, front_user)) {
      RETURN_IF_ERROR(put(*entry, std::nullopt));
    }
    if (kv::is_system_key(entry->key)) continue;
    const auto lease =
        entry->lease == kNoLease ? std::nullopt : kv::Leases::find(tree, entry->lease);
    if (backup::is_left_out(*entry, lease)) {
      ++leased_keys;
      continue;
    }
    RETURN_IF_ERROR(put(*entry, lease));
    ++keys;
  }
  return {};
}

Result<ExitCode> recover(const CommonOptions& options, const RecoverArguments& arguments) {
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  const config::Configuration& old = cluster->configuration();
  RETURN_IF_ERROR(check_upgraded(old));
  ASSIGN_OR_RETURN(survivors, rule_out_majority(options, *cluster));
  std::vector<NodeId> nodes;
  for (const Survivor& each : survivors) {
    if (each.is_here) nodes.push_back(each.node);
  }
  ASSIGN_OR_RETURN(stored, backup::read_newest_state(old, nodes));
  warn_of_damage(survivors, stored);
  RETURN_IF_ERROR(rule_out_newer_state(survivors, stored.state.height()));

  const kv::Tree& tree = stored.state.store().tree();
  backup::EarlierData data{.revision = stored.state.store().revision(),
                           .lower_revisions = arguments.lower_revisions,
                           .is_in_place = true};
  data.origin = kv::Origin::of(tree);
  data.time = stored.state.store().time();
  RETURN_IF_ERROR(backup::check_can_create(old, data));
  const std::string source = describe_recovered(nodes, stored);
  if (!arguments.confirmed) {
    return Error{ErrorCode::configuration,
                 fmt::format("this gives up the cluster, and makes a new one with the data of {}. "
                             "THE LAST ACKNOWLEDGED WRITES MAY BE LOST. If a majority of the nodes "
                             "can be started again, do that. If not, add --yes",
                             source)};
  }
  if (cluster->is_running()) {
    // Reading takes time, in which a majority may have returned and taken writes.
    ASSIGN_OR_RETURN(latest, find_survivors(options));
    RETURN_IF_ERROR(rule_out_newer_state(latest, stored.state.height()));
    RETURN_IF_ERROR(cluster->down());
  }
  std::size_t keys = 0;
  std::size_t leased_keys = 0;
  data.copy = [&](const auto& put) {
    const auto front = config::read_configuration(old.etcd.credentials);
    return copy_keys(tree, front ? config::user_key_of(*front) : "", put, keys, leased_keys);
  };
  ASSIGN_OR_RETURN(name, backup::create_cluster(old, data, backup_observer()));
  const std::string folder = old_data_folder(old).string();
  const Height height = stored.state.height();
  Json json{{"cluster", name}, {"keys", keys}, {"old", folder}, {"height", height.value()}};
  if (stored.known_through > height) json["lost_through"] = stored.known_through.value();
  std::string text = fmt::format(
      "the new cluster {} has {} keys of {}. The old data is in {}. Add machines with `paxledger "
      "member add`, and users with `paxledger user add`",
      name, keys, source, folder);
  mention_leased_keys(leased_keys, json, text);
  mention_accounts(old, json, text);
  return print(options, json, text);
}

}  // namespace

void add_recover_command(CommandLine& line) {
  const auto arguments = std::make_shared<RecoverArguments>();
  Command& command =
      line.add("recover", "Make a new cluster of one node's data, after a majority was lost",
               recover, arguments);
  command.option("--yes", arguments->confirmed, "Give up the old cluster");
  command.option("--lower-revisions", arguments->lower_revisions, kLowerRevisionsHelp);
  command.example("Continue with the data of this machine", "paxledger recover --yes");
}

}  // namespace paxledger::cli
