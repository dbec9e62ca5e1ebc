// Finds out whether the node is behind, so that it does not count as a copy of the newest blocks.
#pragma once

#include "disk/upkeep/context.hpp"

namespace paxledger::upkeep {

// While clients write, every node lacks the last few blocks of some peer. So a block counts as
// missing only once a peer has had it for a tick.
class Lag {
 public:
  // Call it before heights(). The result grows only at a tick, so that the peers get few messages.
  void follow(const Context& context);
  // The blocks that are overdue in the node's files. They may be in its memory, if its disk is
  // full.
  [[nodiscard]] HeightRange heights() const { return overdue_; }

 private:
  HeightRange overdue_;
  Height next_due_;  // 0 while the node hears no peer
  Instant next_due_at_;
};

}  // namespace paxledger::upkeep
