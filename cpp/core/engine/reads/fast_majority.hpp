// Which voters a leader asks to confirm a round of reads
// (docs/decisions/0086).
#pragma once

#include <optional>
#include <set>

#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "base/time.hpp"
#include "base/tuning.hpp"

namespace paxledger::engine {

// The voters that were the first to answer a probe that went to all. For one heartbeat interval,
// further probes go only to them. If they are late, the others get the probe too.
//
// This only saves messages. Every round still needs a majority of answers to its own probe.
class FastMajority {
 public:
  explicit FastMajority(const Timing& timing)
      : lifetime_(timing.heartbeat_interval), slack_(timing.batch_wait_max) {}

  void remember(const std::set<NodeId>& voters, Duration round_trip, Instant now) {
    if (slack_ == Duration::zero()) return;  // The cluster wants no waits that save messages.
    known_ = {voters, 2 * round_trip + slack_, now + lifetime_};
  }
  void forget() { known_.reset(); }

  [[nodiscard]] bool is_known(Instant now) const {
    return known_ && now < known_->until && known_->max_wait < lifetime_;
  }
  // Precondition of these two: is_known() was true when the round began.
  [[nodiscard]] const std::set<NodeId>& voters() const { return known_->voters; }
  [[nodiscard]] Duration max_wait() const { return known_->max_wait; }

  void hash_into(StateHasher& hasher) const {
    if (known_) hasher.add(known_->voters, known_->max_wait.count(), known_->until);
  }

 private:
  struct Known {
    std::set<NodeId> voters;
    Duration max_wait;  // until the others are asked
    Instant until;
  };

  Duration lifetime_;
  Duration slack_;
  std::optional<Known> known_;
};

}  // namespace paxledger::engine
