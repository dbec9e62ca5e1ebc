// Reading blocks that wait for room on the disk. If the disks of a majority are full, a lagging
// node finds them in no file, and serves no read without them.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::storage {

// As BlockStore::read(). Nothing unless `first` is among the blocks, whose heights have no gap.
[[nodiscard]] inline std::vector<SharedBytes> read_unwritten(std::span<const ledger::Block> blocks,
                                                             Height first, std::size_t bytes_max) {
  std::vector<SharedBytes> encoded;
  std::size_t bytes = 0;
  for (const ledger::Block& block : blocks) {
    if (block.header.height != first.plus(encoded.size())) continue;
    bytes += ledger::kHeaderBytes + block.ops.size();
    if (bytes > bytes_max && !encoded.empty()) break;
    encoded.emplace_back(ledger::encode_block(block));
  }
  return encoded;
}

}  // namespace paxledger::storage
