// Checks the blocks up to a snapshot, which a start does not apply.
#pragma once

#include <optional>
#include <string>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "storage/disk/disk.hpp"
#include "storage/recovery/block_recovery.hpp"

namespace paxledger::storage {

struct OldBlocks {
  // The frame headers lead to the snapshot's height, and the block there does not contradict it.
  bool reach_snapshot = false;
  Height intact_from;  // the start of a file, or the height after the snapshot
  std::string damage;  // below `intact_from`; empty if there is none
  std::optional<Height> damaged_file;
};

// Checks that the oldest file exists, and the frames of the file with the snapshot's block. With
// `all` it verifies every block. Changes nothing. A file that cannot be read counts as damaged.
// Errors: io, if the directory cannot be listed; configuration (newer format).
[[nodiscard]] Result<OldBlocks> check_old_blocks(Disk& disk, const BlockPlace& place, Height first,
                                                 const ChainHead& snapshot, bool all);

}  // namespace paxledger::storage
