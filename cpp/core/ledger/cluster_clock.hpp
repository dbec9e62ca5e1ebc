// Cluster time: a duration that the applied blocks accumulate. Sessions and leases expire by it.
#pragma once

#include <cstdint>
#include <tuple>

#include "base/byte_reader.hpp"
#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::ledger {

// A leader writes into each batch how long it has led, by its monotonic clock. Time passes only
// between two batches of one ballot. A higher ballot starts a new count, and a lower one (a
// recovered value) adds nothing. So sessions depend on no wall clock, and do not expire while there
// is no leader.
class ClusterClock {
 public:
  // Returns the time of the next block, which has this proposal and these many commands.
  //
  // A batch of a lower ballot may have been proposed after the batches that follow it. With
  // `is_strict` (from cluster version 2 on), time therefore stands still up to a no-op that a
  // leader must apply before it begins its count. So all time after a block has really passed after
  // its commands were sent.
  ClusterTime advance(const Proposal& proposal, bool is_strict = false, std::size_t commands = 0) {
    const auto ballot = std::tie(proposal.round, proposal.leader);
    const auto newest = std::tie(round_, leader_);
    if (is_strict && ballot < newest) leader_time_us_ = kStopped;
    const bool precedes_count = ballot == newest && proposal.leader_time_us == 0 && commands == 0;
    if (precedes_count && leader_time_us_ == kStopped) leader_time_us_ = 0;
    if (ballot < newest || (ballot == newest && proposal.leader_time_us <= leader_time_us_)) {
      return now_;
    }
    if (ballot == newest) now_ = now_.plus(proposal.leader_time_us - leader_time_us_);
    round_ = proposal.round;
    leader_ = proposal.leader;
    leader_time_us_ = proposal.leader_time_us;
    return now_;
  }

  // The ballots of a new epoch are above all others, whatever their rounds.
  void begin_epoch() { round_ = Round(0); }

  [[nodiscard]] ClusterTime now() const { return now_; }

  // clock := now:u64 round:u64 leader:u32 leader_time_us:u64
  void append_to(std::string& out) const {
    append_le(out, now_.value());
    append_le(out, round_.value());
    append_le(out, leader_.value());
    append_le(out, leader_time_us_);
  }
  static ClusterClock read(ByteReader& in) {
    ClusterClock clock;
    clock.now_ = in.id<ClusterTime>();
    clock.round_ = in.id<Round>();
    clock.leader_ = in.id<NodeId>();
    clock.leader_time_us_ = in.number<std::uint64_t>();
    return clock;
  }

  void hash_into(StateHasher& hasher) const {
    const auto& [now, round, leader, leader_time_us] = *this;
    hasher.add(now, round, leader, leader_time_us);
  }

 private:
  static constexpr std::uint64_t kStopped = UINT64_MAX;

  ClusterTime now_;
  // The newest batch of the highest ballot.
  Round round_;
  NodeId leader_;
  std::uint64_t leader_time_us_ = 0;
};

}  // namespace paxledger::ledger
