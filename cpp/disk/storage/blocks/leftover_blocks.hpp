// The blocks that a repair has left at the end of a damaged file.
//
// A repair replaces a file from its end, in steps. Each new file takes over some heights, and the
// old file keeps its copies of them until the last step. If a new file is damaged or deleted
// meanwhile, those leftovers may be the last good copies in the cluster.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "disk/storage/blocks/block_store.hpp"

namespace paxledger::storage {

// Nothing here is trusted: the reader checks that a block links to its chain. All functions may
// read whole files, but only while the store has a flawed one. Errors: io.
class LeftoverBlocks {
 public:
  LeftoverBlocks(Disk& disk, BlockStore& store) : disk_(disk), store_(store) {}

  // Reads the highest leftovers of `range`, about `bytes_max` of them; perhaps none.
  Result<BlockRun> read_last(HeightRange range, std::size_t bytes_max);

  // Looks at the files that begin within `firsts`. Returns the first height of the oldest one with
  // a leftover from `lowest` on that the store cannot read. Such a file must not be removed.
  // The store inspects the files that have taken over, since it may not know of their damage yet.
  Result<std::optional<Height>> find_needed_file(HeightRange firsts, Height lowest);

 private:
  // Returns the heights that each flawed file answers for, rising.
  [[nodiscard]] std::vector<HeightRange> flawed_files() const;
  // Surveys the file to its very end. The result is valid until the next call.
  Result<const BlockFile*> whole_file(Height first);
  Result<bool> is_needed(HeightRange own, Height lowest);
  [[nodiscard]] bool fills_known_gap(const BlockFile& file, HeightRange leftovers) const;
  [[nodiscard]] std::string path_of(Height first) const;

  Disk& disk_;
  BlockStore& store_;
  std::map<Height, BlockFile> surveys_;  // by the first height of the file
  std::uint64_t damage_found_ = 0;       // the store's count at the time of those surveys
};

}  // namespace paxledger::storage
