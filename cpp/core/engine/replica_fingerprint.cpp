// A replica's state as a fingerprint.

#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

namespace {

void hash_into(StateHasher& hasher, const Settings& settings) {
  const auto& [self, incarnation, cluster, timing, limits, work_bits, program_version,
               allowed_version, reconnect_time, history_bytes_max, aligns_heartbeats, is_preferred,
               id_base] = settings;
  hasher.add(self, incarnation, cluster, work_bits, program_version, allowed_version,
             reconnect_time.count(), history_bytes_max, aligns_heartbeats, is_preferred,
             id_base.has_value(), id_base.value_or(0));
  const auto& [heartbeat_interval, election_timeout, resend_interval, batch_wait_max] = timing;
  hasher.add(heartbeat_interval.count(), election_timeout.count(), resend_interval.count(),
             batch_wait_max.count());
  const auto& [batch_bytes_max, batch_commands_max, window_slots, window_bytes, queue_commands_max,
               queue_bytes_max, pending_requests_max, pending_bytes_max, catch_up_bytes,
               checkpoint_bytes, data_bytes_max, recent_bytes_max, message_bytes_max] = limits;
  hasher.add(batch_bytes_max, batch_commands_max, window_slots, window_bytes, queue_commands_max,
             queue_bytes_max, pending_requests_max, pending_bytes_max, catch_up_bytes,
             checkpoint_bytes, data_bytes_max, recent_bytes_max, message_bytes_max);
}

}  // namespace

void Replica::Impl::hash_into(StateHasher& hasher) const {
  const auto& [first, settings, voters, links, health, acceptor, log, election, candidate, leader,
               change, succession, runs_next, postponed_prepare, applied, blocks, learner, roots,
               catch_up, snapshot_catch_up, history_votes, diverged, checkpoints, snapshots,
               transfer, gate, id_base, sightings, requests, admission, data_limit, message_limit,
               reads, answers, told_applied, heartbeat_at, retry_at, invalid_senders, wall, now,
               out] = *this;
  // In an exploration, links are never busy, nothing is watched, and no version allows a
  // SnapshotCatchUp. Heartbeats tell nothing of health there, and nobody hands over. The roots are
  // only a cache.
  engine::hash_into(hasher, settings);
  hasher.add(first, acceptor, log, election, role(), change, runs_next, applied, blocks, learner,
             catch_up, history_votes, diverged, requests, reads, heartbeat_at, retry_at,
             invalid_senders, wall);
  hasher.add(admission, data_limit, message_limit, checkpoints, snapshots, transfer, gate,
             sightings, answers);
  hasher.add(postponed_prepare.has_value());
  if (postponed_prepare) hasher.add(postponed_prepare->ballot, postponed_prepare->first);
  if (candidate) candidate->hash_into(hasher, log);
  if (leader) leader->hash_into(hasher, log);
}

}  // namespace paxledger::engine
