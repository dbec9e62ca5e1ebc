#include "sim/checks/coordination.hpp"

#include <algorithm>
#include <span>

namespace paxledger::sim {

void CoordinationCheck::confirmed(LeaseId lease, Instant sent, Duration ttl) {
  confirmed_[lease] = std::max(confirmed_[lease], {sent, ttl});
  check_lease(lease);
}

void CoordinationCheck::check_lease(LeaseId lease) {
  if (!expired_at_.contains(lease) || !confirmed_.contains(lease)) return;
  const auto [sent, ttl] = confirmed_[lease];
  const Instant certain_until = sent + ttl / (1'000'000 + fastest_ppm_) * 1'000'000;
  if (expired_at_[lease] >= certain_until) return;
  const auto early =
      std::chrono::duration_cast<std::chrono::microseconds>(certain_until - expired_at_[lease]);
  violation_ = "lease: " + std::to_string(lease.value()) + " expired " +
               std::to_string(early.count()) + " µs early";
}

void CoordinationCheck::follow(const AgreedHistory& history, Instant now) {
  const Model& model = history.model();
  published_ = history.messages().published(kJobsList).size();
  for (const std::uint64_t lease : std::span(model.expired()).subspan(expired_at_.size())) {
    expired_at_[LeaseId(lease)] = now;
    check_lease(LeaseId(lease));
  }
  for (; renewals_seen_ < model.renewed().size(); ++renewals_seen_) {
    renewed_at_[LeaseId(model.renewed()[renewals_seen_])] = now;
  }
  const std::size_t seen = std::exchange(changes_seen_, model.changes().size());
  for (const Model::Change& change : std::span(model.changes()).subspan(seen)) {
    if (!change.item || !change.key.starts_with(kWorkersPrefix)) continue;
    if (change.key == kGuardedKey) {
      const std::uint64_t before = std::exchange(token_, std::stoull(change.item->value));
      if (token_ >= before) continue;
      violation_ = "lock: the holder with token " + std::to_string(token_) +
                   " writes after that with " + std::to_string(before);
    } else if (change.key.starts_with(kDonePrefix)) {
      ++done_;
      if (change.item->version > 1) violation_ = "topic: " + change.key + " was acknowledged twice";
    }
  }
}

}  // namespace paxledger::sim
