// Blocks that were chosen according to this node, but that the majority lacks. They may hold
// acknowledged writes, so they stay until an operator dismisses them.
//
//   lost file := <dir>/lost/<first height>-<last height>-<hash of the first block, 12
//   digits>.blocks
//
// The content is that of a block file (disk/storage/blocks/block_file.hpp). It may begin with
// blocks that the majority has too, and ends early if a block could not be read.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/directory.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/recovery/block_recovery.hpp"

namespace paxledger::storage {

struct LostFile {
  std::string path;
  Height first;
  Height last;
};

// One or more encoded blocks from a height on; none after the last one.
using BlockSource = std::function<Result<std::vector<SharedBytes>>(Height)>;

// Writes the blocks `first` … `last` to a lost file, atomically and durably. Writes it even if
// there is no block to read, since the file is also the report. Errors: disk_full, io.
Result<void> keep_lost_blocks(Disk& disk, const DirectoryPaths& paths, ClusterId cluster,
                              Height first, Height last, const BlockSource& source);

// By rising first height. Errors: io.
Result<std::vector<LostFile>> list_lost_blocks(Disk& disk, const DirectoryPaths& paths);

// Errors: damaged, io, those of `consume`.
Result<void> read_lost_blocks(Disk& disk, const LostFile& file, const BlockConsumer& consume);

// Moves all lost files to the quarantine, whose limit then applies. Errors: disk_full, io.
Result<void> dismiss_lost_blocks(Disk& disk, const DirectoryPaths& paths);

}  // namespace paxledger::storage
