#include "sim/checks/last_copy.hpp"

#include <algorithm>

#include "base/bytes.hpp"
#include "disk/storage/height_range.hpp"

namespace paxledger::sim {
namespace {

Height newest_snapshot_of(const std::vector<Inventory>& disks) {
  Height newest;
  for (const Inventory& disk : disks) newest = std::max(newest, disk.snapshot);
  return newest;
}

bool has_block(const std::vector<Inventory>& disks, Height height) {
  return std::ranges::any_of(
      disks, [height](const Inventory& disk) { return disk.blocks.contains(height); });
}

// A node derives the index above its snapshot.
bool has_index(const std::vector<Inventory>& disks, Height height) {
  return std::ranges::any_of(disks, [height](const Inventory& disk) {
    return disk.index.contains(height) || (height > disk.snapshot && disk.blocks.contains(height));
  });
}

// Tells whether a start would apply this block, and so derive its index.
bool derives_index(const Inventory& disk, Height height) {
  for (Height each = height; each > disk.snapshot; each = storage::height_below(each)) {
    if (!disk.stored.contains(each)) return false;
  }
  return height > disk.snapshot;
}

}  // namespace

std::string HistoryPart::text() const {
  std::string block = "block " + std::to_string(height.value());
  if (kind == Kind::index) return "the index of " + block;
  if (kind == Kind::value) return "the value of " + printable(key) + " from " + block;
  return block;
}

std::vector<HistoryPart> find_lost_parts(const std::vector<Inventory>& disks, Height first,
                                         const std::vector<OldValue>& values) {
  using Kind = HistoryPart::Kind;
  Height last = newest_snapshot_of(disks);
  for (const Inventory& disk : disks) {
    if (!disk.blocks.empty()) last = std::max(last, std::min(disk.synced, *disk.blocks.rbegin()));
  }
  std::vector<HistoryPart> lost;
  for (Height height = first; height <= last; height = height.next()) {
    if (!has_block(disks, height)) lost.push_back({height, Kind::block});
    if (!has_index(disks, height)) lost.push_back({height, Kind::index});
  }
  for (const OldValue& old : values) {
    const auto has_in_base = [&](const Inventory& disk) { return disk.base.contains(old.value); };
    if (old.height > last || std::ranges::any_of(disks, has_in_base)) continue;
    if (has_block(disks, old.height) && has_index(disks, old.height)) continue;
    lost.push_back({old.height, Kind::value, old.value.first});
  }
  return lost;
}

std::vector<HistoryPart> find_taken_parts(const Inventory& before,
                                          const std::vector<Inventory>& disks) {
  std::vector<HistoryPart> taken;
  for (const Height height : before.blocks) {
    const auto finds_index = [height](const Inventory& disk) {
      return disk.index.contains(height) || derives_index(disk, height);
    };
    if (!has_block(disks, height)) taken.push_back({height, HistoryPart::Kind::block});
    if (finds_index(before) && std::ranges::none_of(disks, finds_index)) {
      taken.push_back({height, HistoryPart::Kind::index});
    }
  }
  return taken;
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
