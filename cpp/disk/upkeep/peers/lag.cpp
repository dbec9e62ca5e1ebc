#include "disk/upkeep/peers/lag.hpp"

#include <algorithm>

namespace paxledger::upkeep {

void Lag::follow(const Context& context) {
  constexpr std::uint64_t kUsualLagMax = 64;
  const Height own = context.blocks.height();
  const Height theirs = context.situation.peers_height;
  const Instant now = context.host.now();
  const bool is_first_news = next_due_ == Height(0);
  if (is_first_news || now >= next_due_at_) {
    // A node that has just returned need not wait to know that it is far behind.
    const bool is_far_behind = is_first_news && theirs > own.plus(kUsualLagMax);
    overdue_ = {own.next(), is_far_behind ? theirs : std::min(next_due_, theirs)};
    next_due_ = theirs;
    next_due_at_ = context.after_ticks(1);
  }
  if (own >= overdue_.last) overdue_ = {};
}

}  // namespace paxledger::upkeep
