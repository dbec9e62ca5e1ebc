// Verifies the files of a node.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/blocks/block_store.hpp"
#include "disk/storage/directory.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/snapshots/snapshot_file.hpp"

namespace paxledger::storage {

struct Problem {
  std::string file;
  std::uint64_t offset = 0;
  Height height;  // 0 if the problem is not about a block
  std::string text;
};

struct VerifyReport {
  std::uint64_t files = 0;
  std::uint64_t blocks = 0;  // intact ones
  std::uint64_t bytes = 0;
  Height first{1};                 // the blocks below it are pruned
  Height height;                   // of the last intact block
  Digest hash;                     // of the last intact block, or genesis
  std::vector<Problem> problems;   // at most kProblemsMax; the last one tells if there are more
  std::vector<std::string> notes;  // harmless, e.g. a torn tail
  // The hashes of the intact blocks in order, to compare several nodes. Only
  // verify_directory fills them in.
  std::vector<Digest> hashes;
  [[nodiscard]] bool intact() const { return problems.empty(); }
};
inline constexpr std::size_t kProblemsMax = 1000;

// Checks the block files up to `extent`: file headers, frames, blocks, links. Changes nothing. May
// run in another thread while the store appends. Errors: io. Damage is a problem in the report, not
// an error. `inspect` gets each intact block, and its error becomes a problem too.
[[nodiscard]] Result<VerifyReport> verify_blocks(Disk& disk, const BlockPlace& place,
                                                 const BlockStore::Extent& extent,
                                                 const Progress& progress,
                                                 const BlockConsumer& inspect = {});

// The same for the whole data directory of a stopped node, including its identity, log and
// snapshots. Without `load` it checks only the frames of snapshots. Locks the directory meanwhile.
// Errors: configuration (no such directory, in use, newer format), io.
[[nodiscard]] Result<VerifyReport> verify_directory(Disk& disk, const std::string& root,
                                                    const Progress& progress,
                                                    const SnapshotLoader& load = {},
                                                    const BlockConsumer& inspect = {});

}  // namespace paxledger::storage
