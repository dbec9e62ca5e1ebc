#include "disk/upkeep/inputs.hpp"

#include <algorithm>

namespace paxledger::upkeep {

Situation Situation::of(const engine::Replica& replica, Instant now, Timestamp wall) {
  Situation situation = without_pin(replica, now, wall);
  situation.find_pin(replica);
  return situation;
}

void Situation::find_pin(const engine::Replica& replica) {
  pin = replica.applied().store().runs().pin().value_or(storage::kHeightMax);
}

Situation Situation::without_pin(const engine::Replica& replica, Instant now, Timestamp wall) {
  const engine::Status status = replica.status(now);
  const kv::StateMachine& state = replica.applied().store();
  Situation situation{.wall = wall,
                      .retention = replica.retention(now),
                      .mark = kv::PruneMark::of(state.tree()),
                      .quorum = replica.membership().quorum_size(),
                      .is_catching_up = status.repairing,
                      .is_disk_full = status.disk_full,
                      .taken_at = now,
                      .voters = status.voters.size(),
                      .data_bytes = status.data_bytes,
                      .leads = status.role == engine::Role::leader};
  if (std::ranges::count(status.voters, status.self) > 0) {
    const auto is_lower = [&status](NodeId voter) { return voter < status.self; };
    situation.rank = static_cast<std::size_t>(std::ranges::count_if(status.voters, is_lower));
  }
  situation.may_compress = !status.disk_full;
  for (const engine::PeerStatus& peer : status.peers) {
    situation.peers.push_back({.node = peer.node,
                               .is_heard = peer.heard && !peer.conflicting,
                               .leads = peer.node == status.leader});
    if (situation.peers.back().is_heard && !peer.disk_full) {
      situation.peers_height = std::max(situation.peers_height, peer.head.height);
    }
  }
  // A node that has not read the voters yet must not take one peer for a majority.
  if (status.voters.empty()) situation.quorum = (status.peers.size() + 1) / 2 + 1;
  return situation;
}

}  // namespace paxledger::upkeep
