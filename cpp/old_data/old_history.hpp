// Finds everything that a stopped cluster of format 1 may have acknowledged.
//
//  1. A block of any node was chosen, so the longest chain counts. Where chains differ, a majority
//     of all nodes decides.
//  2. Above it, this does what a new leader did (Paxos Made Simple §2.2, P2c): among the logs of a
//     majority, each slot gets the batch of the highest ballot, and a hole gets a no-op.
//  3. A log counts only if it has all votes of its node above the chain. It must be intact, not
//     trimmed or abstaining above the chain, and of the newest generation that any log knows.
#pragma once

#include <string>
#include <vector>

#include "disk/storage/recovery/block_recovery.hpp"
#include "old_data/old_block.hpp"

namespace paxledger::old_data {

struct OldNode {
  NodeId id;
  std::string root;  // may be missing
};

struct OldHistory {
  OldHead head;
  Height in_block_files;
  std::vector<std::string> warnings;  // what was left out, and why
};

// Passes each block to `consume`, and changes nothing. `accepts_loss`: go on without a majority of
// logs. Errors: no_quorum, damaged (different histories), those of `consume`.
[[nodiscard]] Result<OldHistory> find_old_history(storage::Disk& disk, ClusterId cluster,
                                                  const std::vector<OldNode>& nodes,
                                                  bool accepts_loss,
                                                  const storage::BlockConsumer& consume);

}  // namespace paxledger::old_data
