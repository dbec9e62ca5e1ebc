// The part of SnapshotTasks that removes old snapshots and blocks: by the setting `history`, and
// for a kv::Prune (docs/decisions/0061). Each round does what it can, and may be repeated.
#include <spdlog/spdlog.h>

#include <algorithm>
#include <filesystem>

#include "node/storage/snapshot_tasks.hpp"
#include "storage/blocks/pruning.hpp"
#include "storage/disk/height_files.hpp"
#include "storage/recovery/quarantine.hpp"

namespace paxledger::node {
namespace {

constexpr std::string_view kPrunedSuffix = ".pruned";

// Whether all files with this suffix are of `least` or above.
Result<bool> has_none_below(storage::Disk& disk, const std::string& directory,
                            std::string_view suffix, Height least) {
  const auto exists = disk.exists(directory);
  if (!exists || !*exists) return exists ? Result<bool>(true) : exists;
  const auto heights = storage::list_heights(disk, directory, suffix);
  if (!heights) return heights.error();
  return heights->empty() || heights->front() >= least;
}

}  // namespace

// If that cannot be read, the node does the work again.
Height SnapshotTasks::read_pruned() const {
  const auto heights = storage::list_heights(disk_, paths_.root, kPrunedSuffix);
  return heights && !heights->empty() ? heights->back() : Height(0);
}

std::optional<Height> SnapshotTasks::snapshot_wanted(const kv::PruneMark& mark) const {
  const std::set<Height> heights = store_->heights();
  const bool has_two = std::distance(heights.upper_bound(mark.asked_at), heights.end()) >= 2;
  if (mark.asked_at <= pruned() || has_two) return std::nullopt;
  return std::max(mark.asked_at, newest());
}

DiskUse SnapshotTasks::disk_use() const {
  const std::lock_guard lock(use_mutex_);
  return use_;
}

void SnapshotTasks::note_use(const storage::BlockStore::Extent& extent, std::uint64_t index_bytes) {
  const std::lock_guard lock(use_mutex_);
  use_ = {extent.bytes, extent.stored_bytes, index_bytes, use_.free_bytes};
}

void SnapshotTasks::note_free_space() {
  std::error_code error;
  const std::uint64_t free_bytes = std::filesystem::space(paths_.root, error).available;
  const std::lock_guard lock(use_mutex_);
  if (!error) use_.free_bytes = free_bytes;
}

// A step costs about as much as a piece of a snapshot. Later steps do not count, so that a large
// backlog is pruned without pauses: the next snapshot waits for it.
storage::Pace SnapshotTasks::pruning_pace() {
  return pace_by([steps = std::uint64_t{0}]() mutable {
    return std::min<std::uint64_t>(++steps, 1024) * storage::kSnapshotPieceBytes;
  });
}

void SnapshotTasks::prune(const PruningRound& round) {
  if (is_pruning_.exchange(true)) return;
  thread_.run([this, round] {
    const Height before = newest();
    const auto unneeded = store_->trim(round.retention.in_use, pruning_pace());
    report_loss(before);
    if (!unneeded) report_pruning(unneeded.error());
    const Height through = unneeded ? std::min(*unneeded, round.retention.majority) : Height(0);
    blocks_.call([this, through, round](storage::BlockStore& blocks) {
      return prune_blocks(blocks, through, round);
    });
  });
}

Result<void> SnapshotTasks::prune_blocks(storage::BlockStore& blocks, Height through,
                                         const PruningRound& round) {
  const kv::PruneMark mark = round.mark;
  const Height unwanted_below = std::max(mark.first, round.urgent_first);
  const bool is_free = verifications_ == 0 && !history_.is_deriving();
  Result<void> pruned;
  if (is_free) {
    Height wanted = blocks.first_after_pruning(through, round.now, unwanted_below);
    if (mark.first <= through.next()) wanted = std::max(wanted, mark.first);
    through = std::min(through, history_.permit_pruning(wanted));
    pruned = blocks.prune(through, round.now, unwanted_below);
    if (pruned) pruned = history_.prune(blocks);
  }
  if (!pruned) report_pruning(pruned.error());
  const bool is_asked = mark.asked_at > this->pruned();
  const bool has_cut = is_asked && is_free && pruned && cut(blocks, through, mark.first);
  note_use(blocks.extent(), history_.bytes());
  if (first_block_.exchange(blocks.first()) != blocks.first()) {
    spdlog::info("pruned the blocks below {}", blocks.first().value());
  }
  thread_.run([this, has_cut, mark] {
    auto done =
        storage::sweep_blocks(disk_, paths_.blocks(), first_block_, archive_, pruning_pace());
    if (done && has_cut) done = finish_pruning(mark);
    if (!done) report_pruning(done.error());
    note_free_space();
    is_pruning_ = false;
  });
  return pruned;
}

// Returns whether the block files and the history now lack all that is below `first`.
bool SnapshotTasks::cut(storage::BlockStore& blocks, Height through, Height first) {
  if (blocks.first() < first && first > through.next()) return false;
  auto done = blocks.first() < first ? blocks.cut(first) : Result<void>();
  if (done) done = history_.cut(blocks, first);
  if (!done) report_pruning(done.error());
  return done && !blocks.compresses_pruned_file() && !history_.writes_base();
}

// The other places of old values. The log comes last, because its new segment needs room.
Result<void> SnapshotTasks::finish_pruning(const kv::PruneMark& mark) {
  auto is_clean =
      has_none_below(disk_, paths_.snapshots(), storage::kSnapshotSuffix, mark.asked_at);
  if (is_clean && *is_clean) {
    const Height base(std::max(mark.first, Height(1)).value() - 1);
    is_clean = has_none_below(disk_, paths_.history(), history::kBaseSuffix, base);
  }
  if (!is_clean || !*is_clean) return is_clean ? Result<void>() : is_clean.error();
  if (log_.forgotten() < mark.asked_at) {
    if (blocks_.is_disk_full()) return {};  // the syncs would pile up
    blocks_.sync([this, mark](Height /*synced*/) { log_.forget(mark.asked_at); });
    return {};
  }
  auto done =
      storage::remove_heights(disk_, paths_.snapshots(), storage::kPartialSuffix, mark.asked_at);
  if (done) done = storage::clean_quarantine(disk_, paths_.quarantine(), 0);
  if (done) done = disk_.sync_directory(paths_.quarantine());
  if (done) done = storage::remove_heights(disk_, paths_.root, kPrunedSuffix);
  if (!done) return done;
  const std::string path = paths_.root + "/" + storage::height_name(mark.asked_at, kPrunedSuffix);
  const auto file = disk_.open(path, storage::Disk::Access::create);
  done = file ? disk_.sync_directory(paths_.root) : file.error();
  if (!done) return done;
  pruned_ = mark.asked_at;
  spdlog::info("has carried out the prune of block {}", mark.asked_at.value());
  return {};
}

void SnapshotTasks::report_pruning(const Error& error) {
  if (error.code != ErrorCode::shutting_down) push(PruningFailed{error});
}

}  // namespace paxledger::node
