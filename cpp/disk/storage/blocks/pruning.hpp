// Removes old block files.
//
// The name of the empty file <dir>/blocks/<height, 20 digits>.first records where the history
// starts; without one it starts at block 1. So a pruned history differs from one that lost files,
// and pruning needs no space. It has two steps: BlockStore::prune() renames that file, and
// sweep_blocks() removes the block files below it. Nothing reads them in between.
//
// To begin within a file, BlockStore::cut() writes the rest of it to <height>.cut. That copy counts
// once the first block is recorded, and then gets the name of a block file.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/disk/large_files.hpp"

namespace paxledger::storage {

// Without a limit, all blocks are kept.
struct HistoryPolicy {
  std::optional<Duration> age_max;
  std::optional<std::uint64_t> bytes_max;  // of all block files, before compression
  [[nodiscard]] bool prunes() const { return age_max || bytes_max; }
};

[[nodiscard]] Result<Height> read_first_block(Disk& disk, const std::string& directory);
// Atomic and durable.
Result<void> write_first_block(Disk& disk, const std::string& directory, Height first);

[[nodiscard]] std::string cut_path(const std::string& directory, Height first);
// Durable. Precondition: `first` is recorded.
Result<void> finish_cut(Disk& disk, const std::string& directory, Height first);
// At a start: finishes a cut or a repair that counts, and removes all other unfinished files.
Result<void> settle_block_files(Disk& disk, const std::string& directory);

// Where pruned block files go.
struct Archive {
  std::string directory;
  Disk* disk = nullptr;  // If it is null, the directory is on the disk of the blocks.

  // Tells whether there is no archive.
  [[nodiscard]] bool empty() const { return directory.empty(); }
};

// Removes the block files below `first`, which is BlockStore::first(). Unless `archive` is empty,
// each is durable in that directory before. May run in another thread than the store, and may be
// repeated after any error.
Result<void> sweep_blocks(Disk& disk, const std::string& directory, Height first,
                          const Archive& archive, const Pace& pace = {});

}  // namespace paxledger::storage
