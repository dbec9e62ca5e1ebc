// Finds out which blocks of one file can be read, and where they are. Damage hides only the blocks
// that it touches: the survey continues at the next intact frame.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/digest.hpp"
#include "base/time.hpp"
#include "disk/storage/blocks/frame_index.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/height_range.hpp"

namespace paxledger::storage {

struct FileDamage {
  std::string text;               // the first problem, with file, offset and height
  std::vector<HeightRange> gaps;  // the blocks that cannot be read, rising
  // The blocks up to here have good checksums, but the chain does not lead to them. That is
  // tampering, or another history.
  Height untrusted_through;
  // The file has wrong bytes, and must be replaced. Otherwise it only ends too early.
  bool is_flawed = false;
  bool has_bad_sector = false;
};

// What is known of a block file.
struct BlockFile {
  Height first;
  FrameIndex frames = FrameIndex();  // of the intact blocks
  std::uint64_t end = 0;             // of the last intact block
  bool indexed = true;  // if not, the file was not read: `frames` is empty, and `end` is its size
  std::optional<Timestamp> began;      // of its first block, once pruning has read it
  std::uint64_t compressed_bytes = 0;  // 0: it is plain
  std::optional<FileDamage> damage;
  bool is_left_plain = false;  // A sample has shown that compression would save too little.

  // Returns the highest consecutive blocks of `range` that can be read. Precondition: indexed.
  [[nodiscard]] HeightRange last_run_in(HeightRange range) const;
  // Returns the blocks from `height` to the next gap. Precondition: indexed.
  [[nodiscard]] HeightRange run_from(Height height) const;
};

struct SurveyPlan {
  ClusterId cluster;
  HeightRange heights;         // that the file should hold
  std::optional<Digest> hash;  // of the last of them, if it is known
  bool is_closed = true;       // Nothing may follow them.
  // Check hashes and links too. Without this, that happens only if a checksum fails.
  bool is_thorough = false;
  std::uint64_t stride = FrameIndex::kStrideBytes;
};

// A missing file and a bad sector are damage, not errors. Errors: io; configuration (newer format).
[[nodiscard]] Result<BlockFile> survey_block_file(Disk& disk, const std::string& path,
                                                  SurveyPlan plan);

}  // namespace paxledger::storage
