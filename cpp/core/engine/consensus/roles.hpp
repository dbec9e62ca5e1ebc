// What lasts for one candidacy or one leadership, beyond the state of Paxos.
//
// Invariants:
//  1. This node's own promise and votes count only once they are durable: until then, a power
//     failure could undo them.
//  2. All of it ends with its ballot, so no vote counts for a later one.
#pragma once

#include <deque>
#include <optional>
#include <utility>

#include "core/engine/consensus/log_progress.hpp"
#include "core/engine/writes/batch_wait.hpp"
#include "core/engine/writes/finished_sweep.hpp"
#include "core/paxos/candidate.hpp"
#include "core/paxos/leader.hpp"

namespace paxledger::engine {

struct Candidacy : paxos::Candidate {
  std::optional<Ticket> own_promise;  // until it is durable

  void hash_into(StateHasher& hasher, const LogProgress& log) const {
    Candidate::hash_into(hasher);
    if (own_promise) hasher.add(log.distance(*own_promise));
  }
};

struct Leadership : paxos::Leader {
  BatchWait batch_wait;
  Instant batch_leaves_at = Instant::never();     // when a batch that waits for more is proposed
  std::deque<std::pair<Ticket, Slot>> own_votes;  // until they are durable
  // The next command of each kind waits until this slot is applied.
  Slot checkpoint_proposed;
  Slot version_proposed;
  Slot expiry_proposed;
  Slot drops_proposed;
  Slot conversion_proposed;
  bool is_converted = false;  // No topic has the form with keys any more.
  Slot cleanup_proposed;
  std::optional<SharedBytes> cleanup;  // of CleanupWanted, until it is proposed
  FinishedSweep finished_sweep;
  std::optional<std::uint64_t> failure_limit;  // that the state has, or that was proposed last

  void count_own_votes(const LogProgress& log, const paxos::Membership& membership, Instant now) {
    while (!own_votes.empty() && log.is_durable(own_votes.front().first)) {
      on_accepted(ballot().node, own_votes.front().second, membership, now);
      own_votes.pop_front();
    }
  }
  [[nodiscard]] ledger::Proposal next_proposal(Timestamp wall) const {
    const auto time = std::chrono::duration_cast<std::chrono::microseconds>(led_for);
    return {wall, ballot().round, ballot().node, static_cast<std::uint64_t>(time.count())};
  }
  // An exploration has no leases, no upkeep and no topics.
  void hash_into(StateHasher& hasher, const LogProgress& log) const {
    Leader::hash_into(hasher);
    hasher.add(batch_wait, batch_leaves_at, checkpoint_proposed, version_proposed,
               own_votes.size());
    for (const auto& [ticket, slot] : own_votes) hasher.add(log.distance(ticket), slot);
  }
};

}  // namespace paxledger::engine
