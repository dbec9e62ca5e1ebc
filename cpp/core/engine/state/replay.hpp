// Applies the blocks of a disk at start-up.
#pragma once

#include <functional>
#include <vector>

#include "core/engine/settings.hpp"
#include "core/engine/state/applied_state.hpp"

namespace paxledger::engine {

// Applying blocks is three times as fast while no checkpoint shares the tree. A node needs only its
// last checkpoints, so blocks wait here until it is known whether a later one was logged.
//
// Invariant: after all tasks, the state is that of AppliedState::apply_block for each block.
// Only if a forged block logs a checkpoint that never began, the state lacks the one before.
class Replay {
 public:
  // Runs tasks one after the other, in any thread.
  using Run = std::function<void(std::function<void()> task)>;

  // Gets the record of each block, in the thread of the task.
  using Sink = std::function<void(const ledger::Block&, kv::BlockRecord)>;

  // Waiting blocks take the memory that is for pending requests once the node runs.
  Replay(AppliedState& state, Run run, const Limits& limits = {}, Sink sink = {})
      : state_(state),
        run_(std::move(run)),
        sink_(std::move(sink)),
        recent_bytes_max_(limits.recent_bytes_max),
        waiting_bytes_max_(limits.pending_bytes_max / 2) {}

  // Precondition: the block is from ledger::decode_block, and links to the one before.
  void add(const ledger::Block& block);
  // Runs a task for the blocks that still wait.
  void flush() { apply_below(Height(UINT64_MAX)); }

 private:
  void apply_below(Height end);

  AppliedState& state_;
  Run run_;
  Sink sink_;
  std::size_t recent_bytes_max_;
  std::size_t waiting_bytes_max_;  // as many more are being applied
  std::vector<ledger::Block> waiting_;
  std::size_t waiting_bytes_ = 0;
  Height logged_;  // the newest checkpoint that the blocks so far have logged
};

}  // namespace paxledger::engine
