// Remembers which blocks a node has skipped by installing the snapshot of a peer. Without that, the
// gap would look like deleted files.
//
// Two empty files in the data directory name the range. It decides only how the node reports and
// fills the gap, so errors are ignored: they make the gap count as damage.
#pragma once

#include "disk/storage/directory.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/height_range.hpp"

namespace paxledger::storage {

void note_missed_blocks(Disk& disk, const DirectoryPaths& paths, HeightRange heights);
// Returns the smallest range that covers all notes. It is empty if there are none.
[[nodiscard]] HeightRange read_missed_blocks(Disk& disk, const DirectoryPaths& paths);
void forget_missed_blocks(Disk& disk, const DirectoryPaths& paths);

}  // namespace paxledger::storage
