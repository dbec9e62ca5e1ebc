// What a leader proposes for leases (docs/decisions/0042).
#include <algorithm>

#include "engine/replica_impl.hpp"

namespace paxledger::engine {
namespace {

// A change of the leader loses the time since the last block. So while there are leases, an idle
// leader logs its time: often at first, so that even short leaderships count, and then as rarely as
// the next deadline allows. All in microseconds.
std::uint64_t idle_time_max(std::uint64_t led_until_last_block, std::uint64_t until_deadline) {
  constexpr std::uint64_t kShortest = 500'000;
  constexpr std::uint64_t kLongest = 60'000'000;
  return std::min(led_until_last_block, std::clamp(until_deadline / 8, kShortest, kLongest));
}

}  // namespace

// Precondition: this node leads, and plans no change of the voters.
void Replica::Impl::propose_for_leases() {
  const kv::Leases& leases = applied_.store().leases();
  if (leases.empty()) return;
  if (applied_slot() < std::max(leader_->barrier(), leader_->expiry_proposed)) return;
  if (!window_has_room() || is_disputed()) return;
  const ledger::Proposal next = leader_->next_proposal(wall_);
  const ClusterTime now = applied_.time_of(next);
  std::vector<LeaseId> due = leases.due(now);
  if (due.empty() && version() >= Version(3)) due = leases.orphans();
  if (!due.empty()) {
    leader_->expiry_proposed = leader_->next_slot();
    return propose_batch({kv::leader_command(kv::ExpireLeases{kv::encode_lease_ids(due)})});
  }
  const std::uint64_t last = applied_.store().time().value();
  const std::uint64_t idle = now.value() - last;
  if (leader_->window().empty() &&
      std::chrono::microseconds(idle) >= settings_.timing.heartbeat_interval &&
      idle >= idle_time_max(next.leader_time_us - idle, leases.first_deadline().value() - last)) {
    propose_batch({});
  }
}

}  // namespace paxledger::engine
