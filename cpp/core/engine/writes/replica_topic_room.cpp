// What a leader proposes so that topics keep within the disk and the memory.
#include <algorithm>
#include <chrono>

#include "core/engine/replica_impl.hpp"
#include "core/engine/writes/draining.hpp"

namespace paxledger::engine {

TopicRoom Replica::Impl::topic_room() const {
  return {applied_.store(), message_limit_.lowest(voters_), data_limit_.lowest(voters_)};
}

void Replica::Impl::propose_failure_limit() {
  const kv::StateMachine& store = applied_.store();
  if (version() < kv::kRunsVersion || applied_slot() < leader_->barrier()) return;
  if (!leader_->failure_limit) leader_->failure_limit = kv::failure_limit_of(store.tree());
  const std::uint64_t wanted = Draining{store, data_limit_.lowest(voters_).bytes}.failure_limit();
  if (wanted == leader_->failure_limit || !window_has_room() || is_disputed()) return;
  leader_->failure_limit = wanted;
  propose_batch({kv::leader_command(kv::LimitFailures{wanted})});
}

// One batch of drops is in flight at a time.
void Replica::Impl::propose_drops() {
  if (applied_slot() < std::max(leader_->barrier(), leader_->drops_proposed)) return;
  FinishedSweep& sweep = leader_->finished_sweep;
  // The publishes get their verdict first, so that no more is dropped than they need.
  if (sweep.conclude_slice() && requests_.has_postponed()) return requests_.resume();
  const bool is_awaited = requests_.has_postponed();
  if (is_awaited || requests_.queued() == 0) sweep.set_awaited(is_awaited, requests_.next_id());
  if (!window_has_room() || is_disputed()) return;
  if (now_ >= sweep.next_slice_at() && (is_awaited || topic_room().is_tight())) {
    const std::vector<SharedBytes> drops = sweep.advance(applied_.store(), now_);
    if (!drops.empty()) {
      leader_->drops_proposed = leader_->next_slot();
      return propose_batch(drops);
    }
    if (sweep.conclude_slice()) return requests_.resume();
  }
  if (is_awaited) plan_next_drops();
}

// Publishes wait, and nothing else may wake this node soon.
void Replica::Impl::plan_next_drops() {
  constexpr Duration kSoon = std::chrono::milliseconds(1);
  leader_->batch_leaves_at = std::min(leader_->batch_leaves_at, now_ + kSoon);
}

}  // namespace paxledger::engine
