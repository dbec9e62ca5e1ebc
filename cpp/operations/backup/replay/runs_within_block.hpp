// The run lists at a revision that lies within a block.
//
// A replay gets the keys at such a revision from the changes that the block has recorded. Pages of
// runs are state entries, whose changes nobody records. So it keeps the state machine from before
// the block, and applies the first commands once more.
#pragma once

#include "core/engine/state/applied_state.hpp"

namespace paxledger::backup {

class RunsWithinBlock {
 public:
  explicit RunsWithinBlock(Revision wanted) : wanted_(wanted) {}

  // Call it before each block is applied. It copies the state only if the block may pass the
  // revision.
  void prepare(const kv::StateMachine& state, const ledger::Block& block);
  // Call it after the block that has passed the revision, with the time of that block. It replaces
  // the entries of `tree` that say where the messages are. Errors: damaged.
  Result<void> write_into(kv::Tree& tree, const ledger::Block& block, std::string_view outcomes,
                          ClusterTime time);

 private:
  Revision wanted_;
  std::optional<kv::StateMachine> before_;
};

}  // namespace paxledger::backup
