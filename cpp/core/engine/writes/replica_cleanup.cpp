// Proposes the commands with which the upkeep frees old blocks (disk/upkeep/messages/carrier.hpp).
// They are admitted at the reserve of a disk too, because they let a pruning free space.
#include <algorithm>
#include <utility>

#include "core/engine/replica_impl.hpp"
#include "core/kv/topics/keys.hpp"

namespace paxledger::engine {

void Replica::Impl::on(CleanupWanted& input) {
  if (leader_ && version() >= kv::kRunsVersion) leader_->cleanup = std::move(input.command);
}

// Precondition: this node leads, and plans no change of the voters.
void Replica::Impl::propose_cleanup() {
  if (!leader_->cleanup) return;
  if (applied_slot() < std::max(leader_->barrier(), leader_->cleanup_proposed)) return;
  if (!window_has_room() || is_disputed()) return;
  leader_->cleanup_proposed = leader_->next_slot();
  propose_batch({*std::exchange(leader_->cleanup, std::nullopt)});
}

}  // namespace paxledger::engine
