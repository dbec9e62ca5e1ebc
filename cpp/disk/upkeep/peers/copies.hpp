// Counts the copies of the history.
#pragma once

#include <vector>

#include "disk/upkeep/peers/messages.hpp"

namespace paxledger::upkeep {

struct Copies {
  std::uint32_t lowest = 0;
  bool has_last = false;  // This node has the only copy of some part.
};

// Counts for the blocks from `first` on, for their index, and for the base.
[[nodiscard]] Copies count_copies(Height first, const Holdings& own,
                                  const std::vector<Holdings>& peers);

}  // namespace paxledger::upkeep
