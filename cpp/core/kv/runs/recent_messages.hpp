// The newest blocks that have messages, with the runs that they published. Readers that keep pace
// and the answers to takes get their bytes here, without the disk. No command depends on it.
#pragma once

#include <deque>

#include "core/kv/commands/command.hpp"
#include "core/kv/runs/message_plan.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::kv {

// Invariants:
//  1. It has every message that was published after the revision `oldest_`.
//  2. After end_block(), it takes at most `bytes_max`, and nothing is older than
//     RecentChanges::kAgeMax.
class RecentMessages {
 public:
  static constexpr std::uint64_t kBytesMax = std::uint64_t{16} << 20;

  RecentMessages() = default;
  // For a state that comes from a snapshot.
  explicit RecentMessages(const StateMachine& store)
      : oldest_(store.revision()), has_runs_(store.version() >= kRunsVersion) {}

  // Call it for each command that was applied, with its changes.
  void note(const Command& command, std::span<const Change> changes);
  // Call it after the commands of each block. `store` has applied them.
  void end_block(const ledger::Block& block, const StateMachine& store, std::uint64_t bytes_max);

  // Fills the plan and returns true, if it has all that was published after the query's place. Adds
  // the number of keys that it has passed to `work`.
  [[nodiscard]] bool plan(MessagePlan& plan, std::uint64_t& work) const;
  // As MessagePlan::load(). Errors: pruned, if it lacks the first block.
  [[nodiscard]] Result<SharedBytes> load(const MessagePlan& plan,
                                         std::string_view before = {}) const;

 private:
  struct KeptBlock {
    Height height;
    Revision revision;  // after the block
    ClusterTime time;
    SharedBytes ops;
    std::vector<NodePointer> puts;  // of keys `published`, by rising revisions
    std::uint64_t bytes = 0;
  };

  std::deque<KeptBlock> blocks_;
  std::vector<NodePointer> new_puts_;  // of the block that is being applied
  std::uint64_t bytes_ = 0;
  Revision oldest_;
  bool has_runs_ = false;  // The cluster had version 6 after the last block.
};

}  // namespace paxledger::kv
