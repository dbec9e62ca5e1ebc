// Reads the block files at start, and finds damage.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/ledger/block.hpp"
#include "disk/storage/blocks/block_survey.hpp"
#include "disk/storage/blocks/frame_index.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::storage {

// Where block files are, and of which chain.
struct BlockPlace {
  std::string directory;   // exists
  std::string quarantine;  // exists
  ClusterId cluster;

  [[nodiscard]] std::string detached() const { return parent_of(directory) + "/detached"; }
};

struct ChainHead {
  Height height;
  Digest hash;
};

// Where reading starts. Invariant: first <= snapshot->height + 1, and first is 1 without a
// snapshot.
struct BlockStart {
  Height first{1};  // files below it are pruned
  std::optional<ChainHead> snapshot;
};

// Takes the next block, which ledger::decode_block has checked. An error says that it does not link
// to the block before, and counts as damage.
using BlockConsumer = std::function<Result<void>(const ledger::Block&)>;
// Called about every 4 MiB.
using Progress = std::function<void(std::uint64_t bytes_done, std::uint64_t bytes_total)>;

struct RecoveredBlocks {
  std::vector<BlockFile> files;
  Height height;  // of the last intact block, or of the snapshot if that is higher
  Digest hash;
  // What follows the intact blocks.
  enum class Rest : std::uint8_t { none, torn, damaged } rest = Rest::none;
  // Where the rest starts: in the last of `files`, or at offset 0 of the next one.
  Height rest_file;
  std::uint64_t rest_offset = 0;
  std::string text;         // what is wrong, with file, offset and height
  bool unreadable = false;  // the system could not read the rest, whatever it holds
  Height known_through;     // the highest block that existed before
};

// Reads all blocks after the snapshot in order, and changes nothing. Blocks up to `known_durable`
// were synced. Only blocks that were never synced may be incomplete: those above it, in the last
// file (a file is synced before the next one is created), if the file ends within the block or one
// of its sectors was never written.
//
// Damage up to the snapshot ends nothing: it is a hole, and is noted with its file.
//
// Errors: io; configuration (newer format).
[[nodiscard]] Result<RecoveredBlocks> recover_blocks(
    Disk& disk, const BlockPlace& place, Height known_durable, const BlockConsumer& consume,
    const Progress& progress, std::uint64_t index_stride = FrameIndex::kStrideBytes,
    const BlockStart& start = {});

}  // namespace paxledger::storage
