#include "disk/storage/recovery/missed_blocks.hpp"

#include "disk/storage/disk/height_files.hpp"

namespace paxledger::storage {
namespace {

constexpr std::string_view kMissedFromSuffix = ".missed-from";
constexpr std::string_view kMissedThroughSuffix = ".missed-through";

}  // namespace

void note_missed_blocks(Disk& disk, const DirectoryPaths& paths, HeightRange heights) {
  const auto create = [&](Height height, std::string_view suffix) {
    (void)disk.open(paths.root + "/" + height_name(height, suffix), Disk::Access::create);
  };
  const HeightRange earlier = read_missed_blocks(disk, paths);
  if (earlier.empty() || heights.first < earlier.first) create(heights.first, kMissedFromSuffix);
  create(heights.last, kMissedThroughSuffix);
  (void)disk.sync_directory(paths.root);
  (void)remove_heights(disk, paths.root, kMissedThroughSuffix, height_below(heights.last));
}

HeightRange read_missed_blocks(Disk& disk, const DirectoryPaths& paths) {
  const auto firsts = list_heights(disk, paths.root, kMissedFromSuffix);
  const auto lasts = list_heights(disk, paths.root, kMissedThroughSuffix);
  if (!firsts || !lasts || firsts->empty() || lasts->empty()) return {};
  return {firsts->front(), lasts->back()};
}

void forget_missed_blocks(Disk& disk, const DirectoryPaths& paths) {
  (void)remove_heights(disk, paths.root, kMissedFromSuffix);
  (void)remove_heights(disk, paths.root, kMissedThroughSuffix);
}

}  // namespace paxledger::storage
