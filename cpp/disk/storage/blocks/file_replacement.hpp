// Puts a new block file in the place of a damaged one, and keeps the damaged one.
//
// That takes two renames. So the new file is first named <height>.repaired, and a start that finds
// it without a block file of that height finishes the work (settle_block_files()).
#pragma once

#include <string>

#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/indexed_reader.hpp"

namespace paxledger::storage {

inline constexpr std::string_view kRepairedSuffix = ".repaired";

// Where the new file is written. A start removes it.
[[nodiscard]] std::string replacement_path(const std::string& directory);

// Writes and syncs a plain block file. Precondition: the blocks are valid. Errors: io, disk_full.
Result<void> write_block_file(Disk& disk, const std::string& path, ClusterId cluster,
                              const BlockRun& run);

// Makes the synced file `temporary` the block file of `first`, durably. An old one goes to the
// directory `old_files`. Errors: disk_full, after which nothing has changed; io.
Result<void> replace_block_file(Disk& disk, const std::string& temporary,
                                const std::string& directory, Height first,
                                const std::string& old_files);

}  // namespace paxledger::storage
