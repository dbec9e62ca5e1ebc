// Checks outcomes against the blocks, by applying the blocks to an empty state.
#pragma once

#include "base/result.hpp"
#include "base/try.hpp"
#include "client/keys/block_reader.hpp"
#include "engine/state/applied_state.hpp"

namespace paxledger::cli {

// Takes as much memory as the keys and values took.
class OutcomeCheck {
 public:
  explicit OutcomeCheck(ClusterId cluster) : state_(cluster) { state_.keep_recent_changes(0); }

  // Those of the next block, from block 1 on. Errors: damaged (it does not link).
  Result<client::Outcomes> derive(const ledger::Block& block) {
    const auto applied = state_.apply_block(block);
    state_.drop_trees_below(Height(UINT64_MAX));
    ASSIGN_OR_RETURN(outcomes,
                     applied ? kv::decode_outcomes(applied->record.outcomes) : applied.error());
    return client::Outcomes(std::move(outcomes));
  }

 private:
  engine::AppliedState state_;
};

}  // namespace paxledger::cli
