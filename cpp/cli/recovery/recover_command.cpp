// recover: a new cluster with the data of one node, after a majority was lost.
//
// The data comes from the files of the node, because a node that does not vote or is being repaired
// serves no reads, and one with damaged files may not start.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <memory>
#include <tuple>

#include "cli/cluster/status_command.hpp"
#include "cli/cluster/upgrade_command.hpp"
#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/recovery/new_cluster.hpp"
#include "cli/terminal.hpp"
#include "config/credentials.hpp"
#include "engine/checkpoints/snapshot.hpp"
#include "kv/state_keys.hpp"
#include "kv/user.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/recovery/recovery.hpp"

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
  bool votes = false;  // or may soon; if it does not run: as its blocks say
  bool disk_full = false;
  std::uint64_t height = 0;
  Revision revision;
  std::uint64_t epoch = 0;
  std::size_t voters = 0;
};

// The state of a stopped node, up to the first damage. Changes nothing.
Result<engine::AppliedState> read_state(const config::Configuration& configuration, NodeId node,
                                        std::string& damage) {
  const ClusterId cluster = configuration.cluster_id;
  engine::AppliedState state(cluster);
  const auto load = [&](storage::SnapshotReader& reader) -> Result<storage::ChainHead> {
    engine::SnapshotDecoder decoder(cluster);
    const auto read =
        reader.read_all([&](const SharedBytes& piece) { return decoder.add(piece.view()); });
    auto loaded = read ? decoder.finish() : read.error();
    if (!loaded) return loaded.error();
    state = std::move(*loaded);
    return storage::ChainHead{state.height(), state.head().hash};
  };
  const auto apply = [&](const ledger::Block& block) -> Result<void> {
    const auto applied = state.apply_block(block);
    return applied ? Result<void>() : applied.error();
  };
  storage::PosixDisk disk;
  auto read = storage::read_history(disk, configuration.node_directory(node), cluster, apply,
                                    {load, [&] { state = engine::AppliedState(cluster); }});
  if (!read) return read.error();
  damage = std::move(*read);
  return state;
}

Survivor running_survivor(NodeId node, const Json& status) {
  return {.node = node,
          .runs = true,
          .votes = !get_or(status, "non_voting", true) || get_or(status, "awaits_peers", false),
          .disk_full = get_or(status, "disk_full", false),
          .height = get_or(status, "height", std::uint64_t{0}),
          .revision = Revision(get_or(status, "revision", std::uint64_t{0})),
          .epoch = get_or(status, "epoch", std::uint64_t{0}),
          .voters = status.value("voters", Json::array()).size()};
}

Result<Survivor> stopped_survivor(const config::Configuration& configuration, NodeId node) {
  std::string damage;
  const auto state = read_state(configuration, node, damage);
  if (!state) return state.error();
  if (!damage.empty()) {
    std::cerr << fmt::format("warning: node {} is readable up to height {}: {}\n", node.value(),
                             state->height().value(), escape_message(damage));
  }
  return Survivor{.node = node,
                  .votes = state->membership().contains(node),
                  .height = state->height().value(),
                  .revision = state->store().revision(),
                  .epoch = state->membership().epoch().value(),
                  .voters = state->membership().voters().size()};
}

// The nodes that answer, and those of this machine that have files. Errors: bad_request, if the
// cluster serves, or a node of this machine answers that this program cannot stop; io, since files
// that cannot be read may hold the longest history.
Result<std::vector<Survivor>> find_survivors(const CommonOptions& options) {
  auto connection = connect(options);
  if (!connection) return connection.error();
  const config::Configuration& configuration = *connection->configuration;
  const auto ready = connection->client
                         ->get("paxledger/ready", kv::Consistency::linearizable,
                               {.deadline = std::chrono::seconds(2)})
                         .get();
  if (ready.ok() || ready.code == ErrorCode::not_found) {
    return Error{ErrorCode::bad_request,
                 "the cluster serves; `paxledger member replace N` replaces a lost node"};
  }
  const auto reports = node_status(*connection);
  std::vector<Survivor> survivors;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    const NodeId node = configuration.nodes[i].id;
    const auto process = get_or(reports[i], "process", std::string());  // only of this machine
    const bool answers = get_or(reports[i], "reachable", false);
    if (answers && process == "stopped") {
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

// The node with the longest history. Starts nodes only if they could form a majority. Errors:
// bad_request, if the cluster serves or will, or that node is elsewhere; no_quorum.
Result<Survivor> choose_survivor(const CommonOptions& options, control::LocalCluster& cluster) {
  auto survivors = find_survivors(options);
  if (survivors && is_majority(*survivors, true) && !is_majority(*survivors, false)) {
    for (const Survivor& each : *survivors) {
      if (each.votes && !each.runs) (void)cluster.start(each.node);
    }
    survivors = find_survivors(options);
  }
  if (!survivors) return survivors.error();
  const auto best = std::ranges::max_element(
      *survivors, {}, [](const Survivor& each) { return std::tuple(each.height, each.is_here); });
  if (best == survivors->end() || best->height == 0) {
    return Error{ErrorCode::no_quorum,
                 "no node with data is here or answers; `paxledger status` shows them"};
  }
  if (is_majority(*survivors, false)) {
    return Error{ErrorCode::bad_request,
                 "a majority of the nodes runs; wait until they have a leader"};
  }
  if (!best->is_here) {
    return Error{ErrorCode::bad_request,
                 fmt::format("node {} has the longest history; run this command on its machine",
                             best->node.value())};
  }
  if (!best->disk_full) return *best;
  return Error{ErrorCode::bad_request,
               fmt::format("the disk of node {} is full, so its newest blocks may be only in its "
                           "memory; make room, and leave it running",
                           best->node.value())};
}

Result<void> copy_keys(const kv::Tree& tree, const EarlierData::Put& put, std::size_t& keys,
                       std::size_t& leased_keys) {
  auto cursor = tree.seek("");
  while (const auto entry = cursor.next()) {
    if (entry->key.starts_with(kv::kFrontsPrefix)) {
      if (auto written = put(*entry, std::nullopt); !written) return written;
    }
    if (kv::is_system_key(entry->key)) continue;
    const auto lease =
        entry->lease == kNoLease ? std::nullopt : kv::Leases::find(tree, entry->lease);
    if (is_left_out(*entry, lease)) {
      ++leased_keys;
      continue;
    }
    if (auto written = put(*entry, lease); !written) return written;
    ++keys;
  }
  return {};
}

Result<ExitCode> recover(const CommonOptions& options, const RecoverArguments& arguments) {
  auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  const config::Configuration& old = (*cluster)->configuration();
  if (auto checked = check_upgraded(old); !checked) return checked.error();
  const auto survivor = choose_survivor(options, **cluster);
  if (!survivor) return survivor.error();
  EarlierData data{.revision = survivor->revision,
                   .lower_revisions = arguments.lower_revisions,
                   .is_in_place = true};
  if (auto checked = check_can_found(old, data); !checked) return checked.error();
  if (!arguments.confirmed) {
    return Error{ErrorCode::configuration,
                 fmt::format("this gives up the cluster, and makes a new one with the data of node "
                             "{}, which has {} blocks. THE LAST ACKNOWLEDGED WRITES MAY BE LOST. "
                             "If a majority of the nodes can be started again, do that. If not, "
                             "add --yes",
                             survivor->node.value(), survivor->height)};
  }
  if ((*cluster)->is_running()) {
    if (auto stopped = (*cluster)->down(); !stopped) return stopped.error();
  }
  std::string damage;
  const auto state = read_state(old, survivor->node, damage);
  if (!state) return state.error();
  if (state->height().value() < survivor->height) {
    return Error{ErrorCode::damaged,
                 fmt::format("node {} had {} blocks, but its files end at {}{}{}. The nodes are "
                             "stopped; repeat the command to use what is left",
                             survivor->node.value(), survivor->height, state->height().value(),
                             damage.empty() ? "" : ": ", damage)};
  }
  std::size_t keys = 0;
  std::size_t leased_keys = 0;
  data.revision = state->store().revision();
  data.origin = kv::Origin::of(state->store().tree());
  data.copy = [&](const auto& put) {
    // The etcd fronts that start with the new cluster keep their user, with its rights.
    if (const auto front = config::read_configuration(old.etcd.credentials)) {
      const auto user = state->store().tree().find(config::user_key_of(*front));
      if (auto written = user ? put(*user, std::nullopt) : Result<void>(); !written) return written;
    }
    return copy_keys(state->store().tree(), put, keys, leased_keys);
  };
  const auto name = found_cluster(old, data);
  if (!name) return name.error();
  const auto folder = old_data_folder(old);
  Json json{{"cluster", *name}, {"keys", keys}, {"old", folder.string()}};
  std::string text = fmt::format(
      "the new cluster {} has {} keys of node {}. The old data is in {}. Add "
      "machines with `paxledger member add`, and users with `paxledger user "
      "add`",
      *name, keys, survivor->node.value(), folder.string());
  mention_leased_keys(leased_keys, json, text);
  return print(options, json, text);
}

}  // namespace

void add_recover_command(CommandLine& line) {
  const auto arguments = std::make_shared<RecoverArguments>();
  CLI::App* app = line.add(line.app, "recover",
                           "Make a new cluster of one node's data, after a majority was lost",
                           recover, arguments);
  app->add_flag("--yes", arguments->confirmed, "Give up the old cluster");
  app->add_flag("--lower-revisions", arguments->lower_revisions, kLowerRevisionsHelp);
}

}  // namespace paxledger::cli
