#include "old_data/upgrade.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include "base/try.hpp"
#include "disk/storage/disk/atomic_write.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "disk/storage/stored_formats.hpp"
#include "old_data/new_chain.hpp"
#include "old_data/old_directory.hpp"
#include "old_data/old_history.hpp"

namespace paxledger::old_data {
namespace {

constexpr const char* kStaging = "/upgrade.new";
constexpr const char* kNewHistory = "/format-1.new";
constexpr std::size_t kWriteBytes = std::size_t{1} << 20;

enum class Content : std::uint8_t { nothing, old, fenced, current };

bool is_there(const std::string& path) {
  std::error_code error;  // what cannot be seen may be there
  return std::filesystem::symlink_status(path, error).type() !=
         std::filesystem::file_type::not_found;
}

bool has_files(const std::string& folder) {
  std::error_code error;
  return is_there(folder) && !std::filesystem::is_empty(folder, error);
}

Result<storage::Identity> read_current_identity(storage::Disk& disk, const std::string& root) {
  ASSIGN_OR_RETURN(text, storage::read_file(disk, root + "/identity"));
  return storage::decode_identity(text);
}

Content content_of(const std::string& root) {
  storage::PosixDisk disk;
  const auto old = read_old_identity(disk, root);
  if (old && old->is_fence) return Content::fenced;
  if (is_old_directory(disk, root)) return Content::old;
  const auto identity = read_current_identity(disk, root);
  if (!identity) {
    const bool is_newer = identity.error().code == ErrorCode::configuration;
    const auto formats = storage::stored_formats(disk, root);
    return is_newer || formats.log || formats.blocks ? Content::current : Content::nothing;
  }
  // Today's program was started on the empty folder of a lost node, and has found no peer.
  const bool never_voted = identity->incarnation != kFirstIncarnation &&
                           !has_files(root + "/blocks") && !has_files(root + "/snapshots");
  return never_voted ? Content::nothing : Content::current;
}

std::vector<OldNode> nodes_of(const UpgradeOptions& options) {
  std::vector<OldNode> nodes;
  nodes.reserve(options.nodes.size());
  for (const NodeId node : options.nodes) {
    nodes.push_back({node, fmt::format("{}/node-{}", options.data_dir, node.value())});
  }
  return nodes;
}

std::vector<OldNode> with(Content content, std::vector<OldNode> nodes) {
  std::erase_if(nodes, [=](const OldNode& node) { return content_of(node.root) != content; });
  return nodes;
}

Result<void> remove_folder(const std::string& folder) {
  std::error_code error;
  std::filesystem::remove_all(folder, error);
  if (!error) return {};
  return Error{ErrorCode::io, fmt::format("cannot remove {}: {}", folder, error.message())};
}

Result<void> move_durably(storage::Disk& disk, const std::string& from, const std::string& to) {
  RETURN_IF_ERROR(disk.rename(from, to));
  RETURN_IF_ERROR(disk.sync_directory(storage::parent_of(to)));
  return disk.sync_directory(storage::parent_of(from));
}

// Writes an old chain into one block file.
class HistoryWriter {
 public:
  Result<void> open(storage::Disk& disk, const std::string& folder, ClusterId cluster) {
    RETURN_IF_ERROR(disk.make_directories(folder));
    ASSIGN_OR_RETURN(file, disk.open(folder + "/" + storage::block_file_name(Height(1)),
                                     storage::Disk::Access::create));
    file_ = std::move(file);
    pending_ = storage::encode_block_file_header({cluster, Height(1), ledger::genesis(cluster)});
    return disk.sync_directory(folder);
  }
  Result<void> add(const ledger::Block& block) {
    storage::append_frame(pending_, block.header.height, encode_old_block(block));
    return pending_.size() < kWriteBytes ? Result<void>() : write();
  }
  Result<void> finish() {
    RETURN_IF_ERROR(write());
    return file_->sync();
  }

 private:
  Result<void> write() {
    const std::string bytes = std::exchange(pending_, {});
    return file_->write_at(std::exchange(size_, size_ + bytes.size()), bytes);
  }

  std::unique_ptr<storage::File> file_;
  std::string pending_;
  std::uint64_t size_ = 0;
};

class Upgrade {
 public:
  explicit Upgrade(const UpgradeOptions& options)
      : options_(options),
        cluster_(ledger::cluster_id(options.cluster)),
        nodes_(nodes_of(options)) {
    report_.history = options.data_dir + kOldFolder;
  }

  Result<UpgradeReport> run() {
    if (with(Content::old, nodes_).empty() && with(Content::fenced, nodes_).empty()) return report_;
    for (const OldNode& node : nodes_) {
      if (!is_there(node.root) || content_of(node.root) == Content::current) continue;
      RETURN_IF_ERROR(lock(node));
    }
    const bool is_committed = is_there(report_.history) && !with(Content::fenced, nodes_).empty();
    RETURN_IF_ERROR(check_names());
    if (!is_committed) RETURN_IF_ERROR(commit());
    for (const OldNode& node : with(Content::fenced, nodes_)) {
      RETURN_IF_ERROR(switch_files(node.root));
    }
    using Outcome = UpgradeReport::Outcome;
    report_.outcome = is_committed ? Outcome::completed : Outcome::upgraded;
    return report_;
  }

 private:
  Result<void> lock(const OldNode& node) {
    auto held = disk_.lock(node.root + "/lock");
    if (!held) {
      const bool runs = held.error().code == ErrorCode::configuration;
      return Error{held.error().code,
                   held.error().message + (runs ? "; stop all nodes before the upgrade" : "")};
    }
    locks_.push_back(std::move(*held));
    return {};
  }

  // A wrong name would make all blocks look damaged, and a missing node would change the majority.
  Result<void> check_names() {
    ASSIGN_OR_RETURN(names, disk_.list(options_.data_dir));
    for (const std::string& name : names) {
      const std::string root = options_.data_dir + "/" + name;
      const auto identity = read_old_identity(disk_, root);
      if (!identity || !name.starts_with("node-") ||
          name.find_first_not_of("0123456789", 5) != std::string::npos) {
        continue;
      }
      const bool is_listed = std::any_of(nodes_.begin(), nodes_.end(), [&](const OldNode& node) {
        return node.root == root && node.id == identity->node;
      });
      if (is_listed && identity->cluster == cluster_) continue;
      return Error{ErrorCode::configuration,
                   fmt::format("{}/identity names a cluster or node that the configuration does "
                               "not have there; upgrade with the one that the nodes ran with",
                               root)};
    }
    return {};
  }

  Result<void> check_all_are_old() const {
    const auto current = with(Content::current, nodes_);
    if (!current.empty()) {
      return Error{ErrorCode::configuration,
                   fmt::format("{} has a newer format than other nodes. If the cluster is upgraded "
                               "already, move the old folders away, and those nodes fetch its "
                               "history. If not, move this one away",
                               current.front().root)};
    }
    std::vector<std::string> kept{report_.history};
    for (const OldNode& node : nodes_) {
      for (const char* part : {"/log", "/blocks"}) kept.push_back(node.root + kOldFolder + part);
    }
    const auto left = std::find_if(kept.begin(), kept.end(), is_there);
    if (left == kept.end()) return {};
    return Error{ErrorCode::configuration, *left + " is left of an earlier upgrade; move it away"};
  }

  Result<void> commit() {
    RETURN_IF_ERROR(check_all_are_old());
    RETURN_IF_ERROR(discard_prepared());
    if (auto prepared = prepare(); !prepared) {
      (void)discard_prepared();  // it may have filled the disk
      return prepared;
    }
    for (const OldNode& node : nodes_) RETURN_IF_ERROR(fence(node));
    return move_durably(disk_, options_.data_dir + kNewHistory, report_.history);
  }

  Result<void> discard_prepared() const {
    RETURN_IF_ERROR(remove_folder(options_.data_dir + kNewHistory));
    for (const OldNode& node : nodes_) RETURN_IF_ERROR(remove_folder(node.root + kStaging));
    return {};
  }

  Result<void> prepare() {
    const std::string folder = options_.data_dir + kNewHistory;
    OldState state;
    HistoryWriter writer;
    RETURN_IF_ERROR(writer.open(disk_, folder + "/blocks", cluster_));
    const auto take = [&](const ledger::Block& block) {
      const std::uint64_t height = block.header.height.value();
      if (height % 100 == 1) options_.progress(fmt::format("reading old block {}", height));
      state.apply(block);
      return writer.add(block);
    };
    ASSIGN_OR_RETURN(history,
                     find_old_history(disk_, cluster_, nodes_, options_.accepts_loss, take));
    ASSIGN_OR_RETURN(renamed, rename_reserved_keys(state.entries));
    report_.height = history.head.height;
    report_.head = history.head.hash;
    report_.blocks_from_logs = report_.height.value() - history.in_block_files.value();
    report_.keys = state.entries.size();
    report_.revision = state.revision;
    report_.renamed_prefix = std::move(renamed);
    report_.warnings = std::move(history.warnings);
    RETURN_IF_ERROR(writer.finish());
    const std::string identity = encode_old_identity(options_.cluster, kNobody, false);
    RETURN_IF_ERROR(storage::write_atomically(disk_, folder + "/identity", identity));
    return write_new_nodes(state, history.head);
  }

  Result<void> write_new_nodes(const OldState& state, const OldHead& head) {
    std::vector<storage::RecoveredStorage> stores;
    for (const OldNode& node : nodes_) {
      if (!is_there(node.root)) {
        RETURN_IF_ERROR(disk_.make_directories(node.root));
        RETURN_IF_ERROR(disk_.sync_directory(options_.data_dir));
        RETURN_IF_ERROR(lock(node));
      }
      storage::StorageOptions wanted{.directory = node.root + kStaging,
                                     .cluster_name = options_.cluster,
                                     .cluster = cluster_,
                                     .node = node.id,
                                     .nodes = options_.nodes,
                                     .mode = storage::OpenMode::initialise};
      wanted.log.segment_bytes =
          options_.log_segment_bytes / storage::kSectorBytes * storage::kSectorBytes;
      wanted.blocks.file_bytes = options_.block_file_bytes;
      ASSIGN_OR_RETURN(opened, storage::recover_storage(disk_, wanted, {}, {}));
      stores.push_back(std::move(opened));
    }
    const auto append = [&](const ledger::Block& block) -> Result<void> {
      options_.progress(fmt::format("writing new block {}", block.header.height.value()));
      for (const auto& store : stores) RETURN_IF_ERROR(store.blocks->append({&block, 1}));
      return {};
    };
    RETURN_IF_ERROR(make_new_chain(cluster_, options_.nodes, state, head, append));
    for (const auto& store : stores) {
      RETURN_IF_ERROR(store.blocks->sync());
    }
    return {};
  }

  Result<void> fence(const OldNode& node) {
    const std::string identity = node.root + "/identity";
    const auto old = read_old_identity(disk_, node.root);
    RETURN_IF_ERROR(disk_.make_directories(node.root + kOldFolder));
    if (old && !old->is_fence) {
      ASSIGN_OR_RETURN(text, storage::read_file(disk_, identity));
      RETURN_IF_ERROR(storage::write_atomically(disk_, node.root + kOldFolder + "/identity", text));
    }
    RETURN_IF_ERROR(disk_.sync_directory(node.root));
    return storage::write_atomically(disk_, identity,
                                     encode_old_identity(options_.cluster, node.id, true));
  }

  // What has left the staging folder is in its place, so this can be repeated.
  Result<void> switch_files(const std::string& root) {
    const std::string staging = root + kStaging;
    const std::string kept = root + kOldFolder;
    if (!is_there(staging + "/identity")) {
      return Error{ErrorCode::io,
                   fmt::format("{} is gone; move {} away, and the node fetches the history from "
                               "the others",
                               staging, root)};
    }
    // An interrupted run may not have synced its last rename.
    RETURN_IF_ERROR(disk_.sync_directory(options_.data_dir));
    for (const char* part : {"/set-aside", "/log", "/blocks", "/snapshots", "/quarantine"}) {
      const bool is_new = is_there(staging + part);
      const bool has_old =
          (is_new || part == std::string_view("/set-aside")) && is_there(root + part);
      if (has_old) RETURN_IF_ERROR(move_durably(disk_, root + part, kept + part));
      if (is_new) RETURN_IF_ERROR(move_durably(disk_, staging + part, root + part));
    }
    RETURN_IF_ERROR(disk_.sync_directory(root));
    RETURN_IF_ERROR(move_durably(disk_, staging + "/identity", root + "/identity"));
    return remove_folder(staging);
  }

  const UpgradeOptions& options_;
  ClusterId cluster_;
  std::vector<OldNode> nodes_;
  storage::PosixDisk disk_;
  std::vector<std::unique_ptr<storage::FileLock>> locks_;
  UpgradeReport report_;
};

}  // namespace

bool is_upgrade_due(const UpgradeOptions& options) {
  const auto nodes = nodes_of(options);
  return !with(Content::fenced, nodes).empty() ||
         (!with(Content::old, nodes).empty() && with(Content::current, nodes).empty());
}

Result<UpgradeReport> upgrade(const UpgradeOptions& options) {
  return Upgrade(options).run();
}

}  // namespace paxledger::old_data
