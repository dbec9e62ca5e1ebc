// Reads old blocks for a carry, and proves that they belong to the chain.
//
// Other nodes take the bytes of a carry on trust, and the old block is pruned afterwards. So a
// block that was changed on the leader's disk must not get that far, even if its checksums are
// right. The proof follows the links from the block to a hash that is not from the block files:
// that of the newest block, or of a checkpoint in the state (core/ledger/history_tree.hpp). That
// usually takes the blocks up to the next checkpoint. Only before a hole does it end early, because
// a repair trusts the node's own blocks there too.
#pragma once

#include <map>

#include "disk/upkeep/context.hpp"

namespace paxledger::upkeep {

// It remembers which blocks it has proved, so use one object for one pass.
class CheckedBlocks {
 public:
  CheckedBlocks(Context& context, const kv::Tree& state);

  // Returns the ops section. Errors: damaged; those of BlockStore::read(); no_quorum, if the node
  // no longer leads.
  Task<SharedBytes> read(Height height);

 private:
  struct Verdict {
    Height last;
    Result<void> result;
  };

  [[nodiscard]] const Verdict* verdict_on(Height height) const;
  Task<Verdict> prove_from(Height first);
  Task<std::vector<ledger::Block>> read_from(Height first, std::size_t bytes_max);

  Context& context_;
  kv::Tree summaries_;                  // the entries below kv::kChainPrefix
  std::map<Height, Verdict> verdicts_;  // by their first blocks
};

}  // namespace paxledger::upkeep
