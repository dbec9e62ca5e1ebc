// Reads the answer to a client's question about the past from the disk.
#pragma once

#include "servers/node/service/block_reads.hpp"

namespace paxledger::upkeep {
class Upkeep;
}

namespace paxledger::node {

// Reads the blocks that have kept messages. Small blocks are read many at a time. It remembers its
// last read, because a block often has the messages of several takes.
class MessageBlocks {
 public:
  // Returns the ops section of the block. Errors: repairing.
  [[nodiscard]] Result<SharedBytes> read(upkeep::Upkeep& upkeep, Height height);

 private:
  Height first_;
  std::vector<SharedBytes> blocks_;
};

// Does a bounded amount of work. If the page is Unfinished, call it again with the same read.
// Errors: pruned, repairing, bad_request, too_large (a view that must be whole).
[[nodiscard]] Result<HistoryPage> read_history_page(upkeep::Upkeep& upkeep, MessageBlocks& blocks,
                                                    const HistoryRead& asked);

}  // namespace paxledger::node
