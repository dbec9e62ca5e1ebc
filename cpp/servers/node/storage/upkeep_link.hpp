// The event loop's side of the upkeep, which runs in other threads (upkeep_host.hpp).
#pragma once

#include <algorithm>
#include <chrono>
#include <string>

#include "base/time.hpp"
#include "disk/upkeep/upkeep.hpp"
#include "servers/node/storage/disk_growth.hpp"
#include "servers/node/storage/reserve_watch.hpp"

namespace paxledger::node {

// The upkeep gets a tick once a second. A change of the peers or of the node's own progress is
// passed on sooner, so that `status` follows it closely.
class UpkeepTicks {
 public:
  [[nodiscard]] Instant next_tick() const { return next_tick_; }
  void set_next_tick(Instant time) { next_tick_ = time; }

  // Tells whether to call take_tick(). Making a Situation in every poll would cost too much.
  [[nodiscard]] bool is_look_due(Instant now) const {
    return now >= std::min(next_tick_, next_look_);
  }

  // Tells whether the upkeep must get this situation, and if so, plans the next tick.
  [[nodiscard]] bool take_tick(const upkeep::Situation& situation, Instant now) {
    next_look_ = now + kLookInterval;
    const bool is_same =
        situation.peers == last_.peers && situation.is_catching_up == last_.is_catching_up;
    if (now < next_tick_ && is_same) return false;
    next_tick_ = now + upkeep::Options().tick;
    last_ = situation;
    return true;
  }

 private:
  static constexpr Duration kLookInterval = std::chrono::milliseconds(100);

  Instant next_tick_;
  Instant next_look_;
  upkeep::Situation last_;
};

// The event loop's state for the upkeep. Reset each time that the storage is opened.
struct UpkeepLink {
  UpkeepTicks ticks;
  bool wants_state = false;   // The upkeep waits for a copy of the state.
  bool notes_backup = false;  // The event loop waits for a BackupNoted.
  Height asked_first;         // An operator is about to prune the blocks below it.
  Instant asked_until;        // when that wish ends, unless it is repeated
  // Why the snapshot of a peer could not be stored, until the node gets further.
  std::string receive_error;
};

// What the node knows about the room on its disk.
struct DiskRoom {
  engine::DiskChanged reported;  // The replica was last told this.
  Height urgent_first;  // An operator wants a full disk freed of the blocks below this one.
  DiskGrowth growth;
  ReserveWatch reserve;
};

}  // namespace paxledger::node
