#include "operations/local_cluster/start_plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <iterator>

#include "base/try.hpp"
#include "disk/storage/directory.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "network/config/run_record.hpp"
#include "network/wire/peer/peer_messages.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {
namespace {

storage::DirectoryPaths paths_of(const config::Configuration& configuration, NodeId node) {
  return {configuration.node_directory(node).string()};
}

std::string mark_of(const config::Configuration& configuration, NodeId node) {
  return storage::never_started_text(node, configuration.cluster);
}

bool is_marked(const config::Configuration& configuration, NodeId node) {
  return read_all(paths_of(configuration, node).never_started()) == mark_of(configuration, node);
}

// Files that a node does not make, such as lost+found, do not count. A directory that cannot be
// read counts as data: the node itself will report the problem.
bool has_data(const std::filesystem::path& directory) {
  std::error_code error;
  const auto identity = std::filesystem::symlink_status(directory / "identity", error);
  if (identity.type() != std::filesystem::file_type::not_found) return true;
  for (const char* part : {"log", "blocks", "quarantine"}) {
    const auto status = std::filesystem::status(directory / part, error);
    if (status.type() == std::filesystem::file_type::not_found) continue;
    const bool empty = std::filesystem::is_empty(directory / part, error);
    if (error || !empty) return true;
  }
  return false;
}

}  // namespace

std::string names(const std::vector<NodeId>& nodes) {
  std::string text = nodes.size() == 1 ? "node " : "nodes ";
  for (const NodeId node : nodes) {
    text += (node == nodes.front() ? "" : ", ") + std::to_string(node.value());
  }
  return text;
}

std::optional<storage::Identity> read_identity(const config::Configuration& configuration,
                                               NodeId node) {
  auto identity = storage::decode_identity(read_all(paths_of(configuration, node).identity()));
  if (!identity) return std::nullopt;
  return std::move(*identity);
}

std::vector<NodeData> inspect_data(const config::Configuration& configuration,
                                   const std::set<NodeId>& running) {
  std::vector<NodeData> nodes;
  for (const NodeId node : configuration.node_ids()) {
    nodes.push_back({node, running.contains(node), has_data(configuration.node_directory(node)),
                     is_marked(configuration, node)});
  }
  return nodes;
}

Result<void> mark_uninitialized(const config::Configuration& configuration) {
  storage::PosixDisk disk;
  for (const NodeId node : configuration.nodes_here()) {
    const std::string path = paths_of(configuration, node).never_started();
    std::error_code ignored;
    std::filesystem::remove(path, ignored);
    ASSIGN_OR_RETURN(file, disk.open(path, storage::Disk::Access::create));
    RETURN_IF_ERROR(file->write_at(0, mark_of(configuration, node)));
    RETURN_IF_ERROR(file->sync());
  }
  return disk.sync_directory(configuration.data_dir.string());
}

Result<void> check_never_ran(const config::Configuration& configuration) {
  // `init`, `restore` and a first start that has failed leave these marks.
  const auto is_founder = [&](NodeId node) { return is_marked(configuration, node); };
  if (std::ranges::all_of(configuration.nodes_here(), is_founder)) return {};
  auto earlier = config::recorded_data_dir(configuration);
  if (!earlier) earlier = earlier_data_dir(configuration);
  if (!earlier && config::can_record_run(configuration)) return {};

  std::string reason = "it has run before. If a disk is not mounted, mount it";
  std::error_code unknown;
  if (!earlier) {
    reason = fmt::format(
        "it may have run before: {} is read-only, so no start is recorded there. If a disk is not "
        "mounted, mount it",
        configuration.file.parent_path().string());
  } else if (std::filesystem::exists(*earlier, unknown) &&
             !std::filesystem::equivalent(*earlier, configuration.data_dir, unknown)) {
    reason =
        fmt::format("it has run in {}. Set `data_dir` back, or move the content of that folder",
                    earlier->string());
  }
  return Error{ErrorCode::configuration,
               fmt::format("the cluster has no data in {}, but {}. To begin an empty cluster, use "
                           "`paxledger up --new`, or `Cluster(file, new=True)` in Python",
                           configuration.data_dir.string(), reason)};
}

void record_run_if_any_data(const config::Configuration& configuration) {
  const auto has_identity = [&](NodeId node) {
    return read_identity(configuration, node).has_value();
  };
  if (std::ranges::any_of(configuration.nodes_here(), has_identity)) {
    config::record_run(configuration);
  }
}

Result<void> check_peer_protocol(NodeId node, const client::NodeStatus& status) {
  if (!status.is_parsed) return {};  // The node does not answer.
  const std::uint64_t spoken = status.peer_protocol;
  // A program below the lowest cluster version is understood, but cannot read the answers.
  const bool reads_ours = status.versions && status.versions->program >= kVersionMin.value();
  if (wire::is_peer_protocol(spoken) && reads_ours) return {};
  return Error{
      ErrorCode::configuration,
      fmt::format(
          "{} runs version {} with peer protocol {}, and the installed version has {}: they "
          "do not understand each other. Stop all nodes before you start one",
          names({node}), status.version.value_or("?"), spoken, wire::kPeerProtocolVersion)};
}

StartPlan plan_start(const std::vector<NodeData>& nodes, const std::set<NodeId>& wanted,
                     bool serves) {
  StartPlan plan;
  plan.is_new = !serves && std::none_of(nodes.begin(), nodes.end(), [](const auto& node) {
    return node.runs || node.has_data;
  });
  // A running node remembers its votes even if its directory was removed.
  const auto remembers = [&](const NodeData& node) {
    return plan.is_new || node.runs || node.has_data || node.uninitialized;
  };
  for (const NodeData& node : nodes) {
    if (node.is_joining) continue;
    ++plan.members;
    plan.kept += remembers(node) ? 1 : 0;
  }
  for (const NodeData& node : nodes) {
    if (node.runs || !wanted.contains(node.node)) continue;
    if (remembers(node) || node.is_joining || serves || plan.kept > plan.members / 2) {
      plan.steps.push_back({node.node, remembers(node) && !node.has_data, node.has_data});
    } else {
      plan.lost.push_back(node.node);
    }
  }
  return plan;
}

std::string StartPlan::problem(const config::Configuration& configuration) const {
  if (lost.empty()) return {};
  return fmt::format(
      "{} lost all data in {}. If a disk is not mounted, mount it. Otherwise this cluster cannot "
      "be "
      "repaired: a majority of the nodes must have kept their data, and {} of {} did. `paxledger "
      "recover` makes a new cluster of what is left",
      names(lost), configuration.data_dir.string(), kept, members);
}

}  // namespace paxledger::local_cluster
