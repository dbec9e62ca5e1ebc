// What the checkers read from the disk of a node.
#include <algorithm>

#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "sim/disk/node_disk.hpp"

namespace paxledger::sim {

Inventory NodeDisk::inventory() const {
  const auto copy = disk_->fails_reads() ? disk_->copy() : nullptr;
  Inventory found = Inventory::of(copy ? *copy : *disk_, paths(), cluster_);
  found.synced = synced_;
  return found;
}

std::string NodeDisk::unexplained_hole() const {
  if (was_ever_damaged_ || has_ever_received_ || failure_) return {};
  auto defects = storage_->blocks->defects();
  std::erase_if(defects, [this](const auto& defect) {
    return !defect.damage.is_flawed && defect.heights.last < copied_below_;
  });
  return defects.empty() || has_flipped_bits() ? "" : defects.front().damage.text;
}

std::string NodeDisk::find_damage() const {
  // A node that has skipped blocks by a snapshot keeps the older ones, and so has a gap.
  if (has_ever_received_) {
    // A file with a flipped bit stays detached until the node has its other blocks. Only that bit
    // is excused, so the check reads a copy of the disk in which it is flipped back.
    const auto copy = disk_->copy();
    for (const SimulatedDisk::Flip& flip : disk_->flips()) {
      if (flip.path.starts_with(paths().detached())) copy->flip(flip.path, flip.offset, flip.mask);
    }
    Inventory files = Inventory::of(*copy, paths(), cluster_);
    files.synced = synced_;
    if (!files.is_whole() && !files.has_damaged_snapshot) return files.damage.second;
  }
  engine::AppliedState state(cluster_);
  const auto report = storage::verify_directory(*disk_->copy(), root_, {}, loader(state));
  if (!report) return report.error().message;
  return report->intact() ? ""
                          : report->problems.front().file + ": " + report->problems.front().text;
}

std::vector<ledger::Block> NodeDisk::read_blocks() const {
  std::vector<ledger::Block> blocks;
  const storage::BlockPlace place = block_place();
  const storage::BlockConsumer consume = [&](const ledger::Block& block) -> Result<void> {
    blocks.push_back(block);
    return {};
  };
  storage::BlockStart start;
  const auto first = storage::read_first_block(*disk_, place.directory);
  if (first && *first > Height(1)) {
    const std::string path = place.directory + "/" + storage::block_file_name(*first);
    const auto previous = storage::read_previous_hash(*disk_, path);
    if (!previous) return {};
    start = {*first, storage::ChainHead{storage::height_below(*first), *previous}};
  }
  const auto found = storage::recover_blocks(*disk_, place, Height(0), consume, {}, 0, start);
  return found ? blocks : std::vector<ledger::Block>();
}

std::size_t NodeDisk::block_count() const {
  if (open()) return storage_->blocks->height().value() + unwritten_.size();
  const std::vector<ledger::Block> blocks = read_blocks();
  return (blocks.empty() ? snapshot_ : blocks.back().header.height).value();
}

std::vector<SharedBytes> NodeDisk::blocks() const {
  std::vector<ledger::Block> blocks = read_blocks();
  blocks.insert(blocks.end(), unwritten_.begin(), unwritten_.end());
  std::vector<SharedBytes> encoded;
  encoded.reserve(blocks.size());
  for (const auto& block : blocks) encoded.emplace_back(ledger::encode_block(block));
  return encoded;
}

}  // namespace paxledger::sim
