// Blocks that were chosen before a crash, but that only the log has.
#pragma once

#include <cstddef>
#include <deque>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "core/ledger/block.hpp"
#include "core/paxos/messages.hpp"
#include "core/paxos/records.hpp"

namespace paxledger::node {

// The log does not say which acceptances were chosen, and another leader may rightly replace the
// others. But a leader proposes slot s + window only after it has applied slot s. So two
// acceptances of one ballot that are a window apart show that the lower one was chosen.
//
// This only serves to report lost writes. No block is applied because of it.
class LoggedBlocks {
 public:
  LoggedBlocks() = default;
  // `head` is the last block on disk. No leader may have a window larger than `window_slots`.
  LoggedBlocks(const paxos::Head& head, const paxos::DurableState& log, std::size_t window_slots);

  // Compares the next blocks that the node applies. If one replaces a block that is known to be
  // chosen, returns the logged blocks from there on, and forgets them.
  [[nodiscard]] std::vector<ledger::Block> replaced_by(std::span<const ledger::Block> applied);
  // Returns and forgets the logged blocks, unless none is known to be chosen.
  [[nodiscard]] std::vector<ledger::Block> take();

 private:
  // The blocks that follow the applied ones. If there are any, the first is known to be chosen.
  std::deque<ledger::Block> blocks_;
  Height chosen_through_;
};

}  // namespace paxledger::node
