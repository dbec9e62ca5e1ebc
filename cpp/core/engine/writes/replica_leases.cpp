// What a leader proposes for leases (docs/decisions/0042).
#include <algorithm>

#include "core/engine/replica_impl.hpp"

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

// The timer of a topic does not expire: it causes a TendTopic command instead.
std::vector<SharedBytes> commands_for_due(const kv::StateMachine& store,
                                          const std::vector<LeaseId>& due, ClusterTime now) {
  constexpr std::size_t kTopicsMax = 16;
  constexpr std::size_t kBytesGoal = std::size_t{64} << 10;
  std::vector<SharedBytes> commands;
  std::vector<LeaseId> expired;
  std::size_t bytes = 0;
  for (const LeaseId id : due) {
    const auto tend = kv::TendTopic::command_for(store.tree(), store.leases(), id, now);
    if (!tend) {
      expired.push_back(id);
      continue;
    }
    // A large command needs a batch of its own.
    bytes += tend->size();
    if (bytes <= kBytesGoal || id == due.front()) commands.push_back(*tend);
    if (bytes > kBytesGoal || commands.size() == kTopicsMax) break;
  }
  if (!expired.empty())
    commands.push_back(kv::leader_command(kv::ExpireLeases{kv::encode_lease_ids(expired)}));
  return commands;
}

}  // namespace

// Precondition: this node leads, and plans no change of the voters.
void Replica::Impl::propose_for_leases() {
  const kv::Leases& leases = applied_.store().leases();
  if (leases.empty() || applied_.store().mirroring() != kv::Mirroring::off) return;
  if (applied_slot() < std::max(leader_->barrier(), leader_->expiry_proposed)) return;
  if (!window_has_room() || is_disputed() || version() < kVersionMin) return;
  const ledger::Proposal next = leader_->next_proposal(wall_);
  const ClusterTime now = applied_.time_of(next);
  std::vector<LeaseId> due = leases.due(now);
  if (due.empty()) due = leases.orphans();
  if (!due.empty()) {
    leader_->expiry_proposed = leader_->next_slot();
    return propose_batch(commands_for_due(applied_.store(), due, now));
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
