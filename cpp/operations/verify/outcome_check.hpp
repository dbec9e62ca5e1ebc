// Checks outcomes against the blocks, by applying the blocks to an empty state.
#pragma once

#include <algorithm>
#include <vector>

#include "base/result.hpp"
#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "core/engine/state/applied_state.hpp"
#include "operations/backup/files/cluster_versions.hpp"

namespace paxledger::verify {

// Tells whether a node has told the outcomes that were derived. It leaves kv::Outcome::puts out of
// a large reply, so those count only where it has sent them.
[[nodiscard]] inline bool agree(const std::vector<kv::Outcome>& told,
                                const std::vector<kv::Outcome>& derived) {
  return std::ranges::equal(told, derived, [](const kv::Outcome& given, kv::Outcome right) {
    if (given.puts.empty()) right.puts.clear();
    return given == right;
  });
}

// The check needs as much memory as the cluster's keys and values.
class OutcomeCheck {
 public:
  explicit OutcomeCheck(ClusterId cluster) : state_(cluster) { state_.keep_recent_changes(0); }

  // Returns the outcomes of the next block; begin with block 1. Errors: damaged (it does not link),
  // configuration (a newer cluster version).
  Result<client::Outcomes> derive(const ledger::Block& block) {
    ASSIGN_OR_RETURN(applied, state_.apply_block(block));
    RETURN_IF_ERROR(backup::check_cluster_version(state_.store().version()));
    state_.drop_trees_below(Height(UINT64_MAX));
    ASSIGN_OR_RETURN(outcomes, kv::decode_outcomes(applied.record.outcomes));
    return client::Outcomes(std::move(outcomes));
  }

 private:
  engine::AppliedState state_;
};

}  // namespace paxledger::verify
