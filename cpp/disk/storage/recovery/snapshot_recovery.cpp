#include "disk/storage/recovery/snapshot_recovery.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/indexed_reader.hpp"
#include "disk/storage/blocks/pruning.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/recovery/missed_blocks.hpp"
#include "disk/storage/recovery/quarantine.hpp"

namespace paxledger::storage {
namespace {

class SnapshotRecovery {
 public:
  SnapshotRecovery(Disk& disk, const StorageOptions& options, const SnapshotConsumer& consumer)
      : disk_(disk), options_(options), consumer_(consumer), paths_{options.directory} {}

  Result<RecoveredSnapshots> run() {
    RETURN_IF_ERROR(list());
    for (const auto& [height, suffix] : candidates_) {
      if (!result_.start.snapshot) {
        RETURN_IF_ERROR(try_snapshot(height, suffix));
      } else if (suffix == kSnapshotSuffix && height.next() >= result_.start.first) {
        result_.heights.insert(height);
      }
    }
    if (!result_.start.snapshot && first_ > Height(1)) RETURN_IF_ERROR(start_from_nothing());
    RETURN_IF_ERROR(move_files());
    return std::move(result_);
  }

 private:
  Result<void> list() {
    ASSIGN_OR_RETURN(first, read_first_block(disk_, paths_.blocks()));
    first_ = first;
    for (const std::string_view suffix : {kSnapshotSuffix, kReceivedSuffix}) {
      ASSIGN_OR_RETURN(heights, list_heights(disk_, paths_.snapshots(), suffix));
      for (const Height height : heights) {
        if (height.next() >= first_) candidates_.emplace(height, suffix);
        if (suffix == kSnapshotSuffix) result_.newest = std::max(result_.newest, height);
      }
    }
    return {};
  }

  void notice(Notice::Level level, std::string text) {
    result_.notices.push_back({level, std::move(text)});
  }

  // Whether the node has an intact block of this height, with another hash.
  Result<bool> is_contradicted(const ChainHead& head) const {
    ASSIGN_OR_RETURN(files, list_block_files(disk_, paths_.blocks()));
    const auto next = std::ranges::upper_bound(files, head.height);
    if (next == files.begin()) return false;
    const Height first = *std::prev(next);
    const std::string path = paths_.blocks() + "/" + block_file_name(first);
    const SurveyPlan plan{
        .cluster = options_.cluster, .heights = {first, head.height}, .is_closed = false};
    ASSIGN_OR_RETURN(file, survey_block_file(disk_, path, plan));
    if (file.damage) return false;
    ASSIGN_OR_RETURN(source, salvage_block_file(disk_, path));
    ASSIGN_OR_RETURN(
        bytes, IndexedReader(*source.file, file, path).read_first({head.height, head.height}, 0));
    ASSIGN_OR_RETURN(block, ledger::decode_block(bytes.front()));
    return block.hash != head.hash;
  }

  Result<void> try_snapshot(Height height, std::string_view suffix) {
    const std::string name = height_name(height, suffix);
    const std::string path = paths_.snapshots() + "/" + name;
    const auto head = consumer_.load ? load_snapshot(disk_, path, height, consumer_.load)
                                     : Error{ErrorCode::io, "this program reads no snapshots"};
    if (!head) return reject(name, head.error());
    Height first = first_;
    if (suffix == kReceivedSuffix) {
      notice(Notice::Level::info, "installs the snapshot of a peer");
      ASSIGN_OR_RETURN(files, list_block_files(disk_, paths_.blocks()));
      const auto own = std::ranges::lower_bound(files, first_);
      if (own == files.end() || *own > height) first = height.next();
    } else if (first_ == Height(1) || !options_.blocks.has_peers) {
      ASSIGN_OR_RETURN(is_foreign, is_contradicted(*head));
      if (is_foreign)
        return reject(name, {ErrorCode::damaged, "the snapshot was made after another block"});
    }
    result_.start = {first, *head};
    result_.is_received = suffix == kReceivedSuffix;
    result_.heights.insert(height);
    return {};
  }

  Result<void> reject(const std::string& name, const Error& error) {
    if (consumer_.reset) consumer_.reset();
    const std::string text = "cannot use " + paths_.snapshots() + "/" + name + ": " + error.message;
    if (error.code == ErrorCode::configuration) return Error{error.code, text};
    notice(Notice::Level::error, text);
    if (error.code == ErrorCode::io) {
      // Peers can replace what the drive has lost. The file stays until there are two newer ones.
      is_unreadable_ = is_unreadable_ || !is_damage(error) || !options_.blocks.has_peers;
    } else if (name.ends_with(kSnapshotSuffix)) {  // a peer could fill the quarantine
      rejected_.push_back(name);
    }
    return {};
  }

  Result<void> start_from_nothing() {
    std::string text = "the blocks below " + std::to_string(first_.value()) + " are pruned, and " +
                       paths_.snapshots() + " has no usable snapshot";
    result_.damage = text;
    result_.pruned_through = Height(first_.value() - 1);
    for (const Notice& each : result_.notices) text += "; " + each.text;
    if (is_unreadable_) return Error{ErrorCode::io, text + "; make it readable, or move it away"};
    if (options_.blocks.has_peers) return {};
    return Error{ErrorCode::damaged, text + "; this node has no peers, restore a backup"};
  }

  Result<void> move_files() {
    const std::string directory = paths_.snapshots();
    // First, because it frees space.
    RETURN_IF_ERROR(remove_heights(disk_, directory, kWritingSuffix));
    // The last process may have ended between a rename and its sync.
    if (result_.start.snapshot) RETURN_IF_ERROR(disk_.sync_directory(directory));
    for (const std::string& name : rejected_) {
      RETURN_IF_ERROR(quarantine_durably(disk_, directory, name, paths_.quarantine()));
    }
    const Height first = std::max(first_, result_.start.first);
    if (first == Height(1)) return {};
    // Also if it is unchanged: it must be durable before files below it are removed.
    RETURN_IF_ERROR(write_first_block(disk_, paths_.blocks(), first));
    RETURN_IF_ERROR(remove_heights(disk_, directory, kSnapshotSuffix, Height(first.value() - 2)));
    if (result_.start.snapshot) return {};
    return write_first_block(disk_, paths_.blocks(), Height(1));
  }

  Disk& disk_;
  const StorageOptions& options_;
  const SnapshotConsumer& consumer_;
  const DirectoryPaths paths_;
  Height first_;                                                              // as found
  std::set<std::pair<Height, std::string_view>, std::greater<>> candidates_;  // with their suffix
  std::vector<std::string> rejected_;
  // A snapshot could not be read, and the node must not go on without it.
  bool is_unreadable_ = false;
  RecoveredSnapshots result_;
};

}  // namespace

Result<RecoveredSnapshots> recover_snapshots(Disk& disk, const StorageOptions& options,
                                             const SnapshotConsumer& consumer) {
  return SnapshotRecovery(disk, options, consumer).run();
}

Result<void> finish_snapshots(Disk& disk, const DirectoryPaths& paths,
                              const RecoveredSnapshots& recovered) {
  const std::string directory = paths.snapshots();
  if (recovered.is_received) {
    const Height height = recovered.start.snapshot->height;
    // The node has both the blocks and their index up to its own snapshot.
    const HeightRange missed{recovered.newest.next(), height};
    if (!missed.empty()) note_missed_blocks(disk, paths, missed);
    const std::string stem = directory + "/" + height_name(height, "");
    RETURN_IF_ERROR(
        disk.rename(stem + std::string(kReceivedSuffix), stem + std::string(kSnapshotSuffix)));
    RETURN_IF_ERROR(disk.sync_directory(directory));
  }
  return remove_heights(disk, directory, kReceivedSuffix);
}

}  // namespace paxledger::storage
