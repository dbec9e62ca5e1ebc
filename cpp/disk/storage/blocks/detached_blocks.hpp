// The blocks behind damage that a start could not apply.
//
// A state is built block by block, so a start ends at the first damaged block above its snapshot.
// What follows may be the last good copy in the cluster. Those files wait in <dir>/detached, as
// <number>.<their name>, until the node has their blocks in its store again.
#pragma once

#include <string>
#include <vector>

#include "disk/storage/blocks/indexed_reader.hpp"
#include "disk/storage/recovery/block_recovery.hpp"

namespace paxledger::storage {

// Nothing here is trusted: the reader checks that a block links to its chain.
class DetachedBlocks {
 public:
  struct Entry {
    std::string name;
    BlockFile file;  // lists no blocks until the file is surveyed
  };

  DetachedBlocks(Disk& disk, BlockPlace place) : disk_(disk), place_(std::move(place)) {}

  // Finds the files, and reads none. Errors: io.
  Result<void> list();
  // By rising first heights.
  [[nodiscard]] std::vector<Entry>& entries() { return entries_; }
  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }
  // May run in another thread. Errors: those of survey_block_file().
  [[nodiscard]] Result<BlockFile> survey(const Entry& entry) const;

  // Both work as in BlockStore, but give nothing for blocks that cannot be read.
  std::vector<SharedBytes> read(Height first, std::size_t bytes_max);
  BlockRun read_last(HeightRange range, std::size_t bytes_max);

  // Removes a file durably; evidence goes to the quarantine. Errors: io, disk_full.
  Result<void> release(std::size_t index, bool is_evidence);

 private:
  [[nodiscard]] std::string path_of(const Entry& entry) const;

  Disk& disk_;
  BlockPlace place_;
  std::vector<Entry> entries_;
};

}  // namespace paxledger::storage
