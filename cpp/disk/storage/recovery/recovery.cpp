#include "disk/storage/recovery/recovery.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/detached_blocks.hpp"
#include "disk/storage/blocks/pruning.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/recovery/snapshot_recovery.hpp"
#include "disk/storage/snapshots/snapshot_file.hpp"
#include "disk/storage/stored_formats.hpp"

namespace paxledger::storage {

namespace {

void add(std::vector<Notice>& to, std::vector<Notice> from) {
  std::move(from.begin(), from.end(), std::back_inserter(to));
}

void add_damage(RecoveredStorage& recovered, const std::string& damage) {
  if (!damage.empty()) recovered.damage += (recovered.damage.empty() ? "" : "; ") + damage;
}

Result<void> recover_log(Disk& disk, const LogPlace& place, const StorageOptions& options,
                         RecoveredStorage& recovered, LogReport& report) {
  DataDirectory& directory = recovered.directory;
  if (directory.identity().state == Identity::State::ready) {
    ASSIGN_OR_RETURN(opened, Log::open(disk, place, options.log));
    report = std::move(opened.report);
    add(recovered.notices, std::move(report.notices));
    recovered.log = std::move(opened.log);
    if (!report.lost) return {};
    RETURN_IF_ERROR(directory.renew(disk, options.fresh_incarnation));
    recovered.notices.push_back(
        {Notice::Level::error, "the log is damaged: " + report.damage + ". Its segments are in " +
                                   place.quarantine +
                                   "; this node votes once the leader has made it a voter again"});
  }
  ASSIGN_OR_RETURN(log, Log::start_over(disk, place, options.log, report.blocks_through));
  recovered.log = std::move(log);
  return directory.mark_ready(disk);
}

// The newest snapshot that is intact, and where the blocks start.
Result<BlockStart> read_newest_snapshot(Disk& disk, const DirectoryPaths& paths,
                                        const SnapshotConsumer& consumer) {
  ASSIGN_OR_RETURN(first, read_first_block(disk, paths.blocks()));
  ASSIGN_OR_RETURN(there, disk.exists(paths.snapshots()));
  ASSIGN_OR_RETURN(heights, there ? list_heights(disk, paths.snapshots(), kSnapshotSuffix)
                                  : std::vector<Height>());
  for (auto height = heights.rbegin(); height != heights.rend(); ++height) {
    if (height->next() < first) break;
    const std::string path = paths.snapshots() + "/" + height_name(*height, kSnapshotSuffix);
    const auto head = load_snapshot(disk, path, *height, consumer.load);
    if (head) return BlockStart{first, *head};
    if (!is_damage(head.error())) return head.error();
    consumer.reset();
  }
  return BlockStart{first, std::nullopt};
}

// Passes on the detached blocks that continue the chain. Returns a text if others are left.
Result<std::string> read_detached(Disk& disk, const BlockPlace& place, ChainHead head,
                                  const BlockConsumer& consume) {
  DetachedBlocks detached(disk, place);
  RETURN_IF_ERROR(detached.list());
  for (DetachedBlocks::Entry& entry : detached.entries()) {
    ASSIGN_OR_RETURN(file, detached.survey(entry));
    entry.file = std::move(file);
  }
  for (Height before = kHeightMax; before != head.height;) {
    before = head.height;
    for (const SharedBytes& bytes : detached.read(head.height.next(), kProgressStep)) {
      const auto block = ledger::decode_block(SharedBytes::copy_of(bytes.view()));
      if (!block || block->header.previous != head.hash || !consume(*block)) break;
      head = {block->header.height, block->hash};
    }
  }
  if (detached.read_last({head.height.next(), kHeightMax}, 0).blocks.empty()) return std::string();
  return "block " + std::to_string(head.height.next().value()) +
         " is damaged or missing, and later ones are in " + place.detached();
}

}  // namespace

Result<RecoveredStorage> recover_storage(Disk& disk, const StorageOptions& options,
                                         const BlockConsumer& consume, const Progress& progress,
                                         const SnapshotConsumer& snapshot) {
  const Identity wanted{.cluster = options.cluster,
                        .cluster_name = options.cluster_name,
                        .node = options.node,
                        .incarnation = options.fresh_incarnation,
                        .founders = options.nodes,
                        .version = kVersionMin};
  ASSIGN_OR_RETURN(directory, DataDirectory::open(disk, options.directory, wanted, options.mode));
  const DirectoryPaths paths = directory.paths();
  RecoveredStorage recovered{.directory = std::move(directory)};
  recovered.notices = recovered.directory.notices();
  // A backup may lack empty directories. Missing files are found below.
  for (const std::string& part :
       {paths.log(), paths.blocks(), paths.snapshots(), paths.quarantine()}) {
    RETURN_IF_ERROR(disk.make_directories(part));
  }
  // The last process may have moved a file there without a sync. A sync of the blocks alone would
  // make only its removal durable.
  ASSIGN_OR_RETURN(has_detached, disk.exists(paths.detached()));
  if (has_detached) RETURN_IF_ERROR(disk.sync_directory(paths.detached()));
  RETURN_IF_ERROR(settle_block_files(disk, paths.blocks()));

  const LogPlace log_place{paths.log(), paths.quarantine(), options.cluster, options.node};
  LogReport report;
  RETURN_IF_ERROR(recover_log(disk, log_place, options, recovered, report));

  recovered.damage = report.damage;
  ASSIGN_OR_RETURN(snapshots, recover_snapshots(disk, options, snapshot));
  add(recovered.notices, std::move(snapshots.notices));
  add_damage(recovered, snapshots.damage);

  const BlockPlace block_place{paths.blocks(), paths.quarantine(), options.cluster};
  const Height known_durable = std::max(report.blocks_through, snapshots.pruned_through);
  ASSIGN_OR_RETURN(blocks, BlockStore::open(disk, block_place, options.blocks, known_durable,
                                            consume, progress, snapshots.start));
  RETURN_IF_ERROR(finish_snapshots(disk, paths, snapshots));
  recovered.blocks = std::move(blocks.store);
  recovered.snapshots = std::make_unique<SnapshotStore>(disk, paths, std::move(snapshots.heights));
  add(recovered.notices, std::move(blocks.report.notices));
  const Height height = recovered.blocks->height();
  if (!blocks.report.damage.empty()) {
    recovered.notices.push_back(
        {Notice::Level::error,
         "the blocks are damaged or cannot be read: " + blocks.report.damage});
    recovered.repair_through = blocks.report.known_through;
  }
  add_damage(recovered, blocks.report.damage);
  // Just after a node has installed the snapshot of a peer, nothing else shows how far it was.
  if (recovered.damage.empty() && height < snapshots.newest) {
    recovered.damage = "the snapshot of height " + std::to_string(snapshots.newest.value()) +
                       " is unusable, and the blocks end at " + std::to_string(height.value());
  }
  recovered.log_complete_above = report.complete_above;
  recovered.durable = std::move(report.state);
  recovered.durable.trim(slot_of(height));
  // Last, so that the release that wrote the directory still opens it if this start fails.
  if (recovered.directory.identity().version < kVersionMin) {
    RETURN_IF_ERROR(recovered.directory.raise_version(disk, kVersionMin));
    recovered.notices.push_back({Notice::Level::info, "raised the format of " + paths.root +
                                                          "; releases before 0.5.0 refuse it"});
  }
  return recovered;
}

Result<std::string> read_history(Disk& disk, const std::string& root, ClusterId cluster,
                                 const BlockConsumer& consume, const SnapshotConsumer& snapshot) {
  const DirectoryPaths paths{root};
  ASSIGN_OR_RETURN(lock, disk.lock_to_read(paths.lock()));
  // The blocks name their cluster too, so a missing or damaged identity does not matter.
  if (const auto text = read_file(disk, paths.identity())) {
    const auto identity = decode_identity(*text);
    if (!identity && identity.error().code != ErrorCode::damaged) return identity.error();
    if (identity && identity->cluster != cluster) {
      return Error{ErrorCode::configuration,
                   root + " belongs to the cluster '" + identity->cluster_name + "'"};
    }
  }
  RETURN_IF_ERROR(check_stored_formats(disk, root));
  ASSIGN_OR_RETURN(there, disk.exists(paths.blocks()));
  if (!there) return std::string();
  ASSIGN_OR_RETURN(start, read_newest_snapshot(disk, paths, snapshot));
  if (!start.snapshot && start.first > Height(1)) {
    return "blocks are pruned, and " + paths.snapshots() + " has no usable snapshot";
  }
  const BlockPlace place{paths.blocks(), paths.quarantine(), cluster};
  ASSIGN_OR_RETURN(
      found, recover_blocks(disk, place, Height(0), consume, {}, FrameIndex::kStrideBytes, start));
  if (found.unreadable) return Error{ErrorCode::io, found.text};
  ASSIGN_OR_RETURN(rest, read_detached(disk, place, {found.height, found.hash}, consume));
  return found.rest == RecoveredBlocks::Rest::damaged ? found.text : rest;
}

}  // namespace paxledger::storage
