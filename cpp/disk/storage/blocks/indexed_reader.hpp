// Reads blocks of one file by their heights.
#pragma once

#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "disk/storage/blocks/block_survey.hpp"

namespace paxledger::storage {

// Encoded blocks of consecutive heights.
struct BlockRun {
  Height first{1};
  std::vector<SharedBytes> blocks;

  [[nodiscard]] HeightRange heights() const {
    return {first, height_below(first.plus(blocks.size()))};
  }
};

// Precondition of all functions: the file is indexed, and has no known gap at these heights.
// Errors: io; damaged, with file, offset and height.
class IndexedReader {
 public:
  IndexedReader(File& source, const BlockFile& file, std::string path)
      : source_(source), file_(file), path_(std::move(path)) {}

  Result<std::uint64_t> offset_of(Height height);
  // Reads the first block of `run`, and the next ones while their frames fit into `bytes_max`.
  Result<std::vector<SharedBytes>> read_first(HeightRange run, std::size_t bytes_max);
  // Reads the last block of `run`, and earlier ones while they fit into `bytes_max`.
  Result<BlockRun> read_last(HeightRange run, std::size_t bytes_max);

 private:
  Result<std::string> read_bytes(std::uint64_t offset, std::uint64_t bytes);
  [[nodiscard]] Error damage_at(std::uint64_t offset, Height height) const;

  File& source_;
  const BlockFile& file_;
  std::string path_;
};

}  // namespace paxledger::storage
