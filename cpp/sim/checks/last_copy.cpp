#include "sim/checks/last_copy.hpp"

#include <algorithm>

#include "base/bytes.hpp"

namespace paxledger::sim {
namespace {

Height newest_snapshot_of(const std::vector<Inventory>& disks) {
  Height newest;
  for (const Inventory& disk : disks) newest = std::max(newest, disk.snapshot);
  return newest;
}

}  // namespace

std::string find_lost_part(const std::vector<Inventory>& disks, Height first,
                           const std::vector<OldValue>& values) {
  Height last = newest_snapshot_of(disks);
  for (const Inventory& disk : disks) {
    if (!disk.blocks.empty()) last = std::max(last, std::min(disk.synced, *disk.blocks.rbegin()));
  }
  for (Height height = first; height <= last; height = height.next()) {
    const auto has_block = [&](const Inventory& disk) { return disk.blocks.contains(height); };
    // A node derives the index above its snapshot.
    const auto has_index = [&](const Inventory& disk) {
      return disk.index.contains(height) || (height > disk.snapshot && has_block(disk));
    };
    if (std::ranges::none_of(disks, has_block)) return "block " + std::to_string(height.value());
    if (std::ranges::none_of(disks, has_index)) {
      return "the index of block " + std::to_string(height.value());
    }
  }
  for (const OldValue& old : values) {
    const auto has_value = [&](const Inventory& disk) {
      return disk.base.contains(old.value) || disk.blocks.contains(old.height);
    };
    if (old.height > last || std::ranges::any_of(disks, has_value)) continue;
    return "the value of " + printable(old.value.first) + " from block " +
           std::to_string(old.height.value());
  }
  return {};
}

bool has_other_copies(const Inventory& before, const Inventory& after,
                      const std::vector<Inventory>& others) {
  const Height snapshot = newest_snapshot_of(others);
  if (after.snapshot < before.snapshot && snapshot < before.snapshot) return false;

  // A node finds a value only if it has both the block and its index.
  const auto has_copy = [&](Height height, bool with_index) {
    return std::ranges::any_of(others, [&](const Inventory& other) {
      return other.has_synced(height) && (!with_index || other.keeps_index(height));
    });
  };
  for (const Height height : before.blocks) {
    const bool with_index = height <= std::max(snapshot, before.snapshot);
    if (!after.blocks.contains(height) && !has_copy(height, with_index)) return false;
    // A node deletes a detached block once it has stored it. The next fault would count on that
    // copy.
    const bool is_unstored = before.stored.contains(height) && !after.stored.contains(height);
    if (is_unstored && after.blocks.contains(height)) return false;
  }
  for (const Height height : before.index) {
    const bool is_lost =
        !after.index.contains(height) || (before.keeps_index(height) && !after.keeps_index(height));
    // The index of a detached block counts as a copy too.
    const bool is_kept = height >= before.first_block || before.blocks.contains(height);
    if (is_lost && is_kept && !has_copy(height, true)) return false;
  }
  return std::ranges::all_of(before.base, [&](const Inventory::Value& value) {
    const auto has_it = [&value](const Inventory& disk) { return disk.base.contains(value); };
    return has_it(after) || std::ranges::any_of(others, has_it);
  });
}

}  // namespace paxledger::sim
