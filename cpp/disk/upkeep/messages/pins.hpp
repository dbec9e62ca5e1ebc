// The heights that no pruning may pass, beside the pin of the present state.
//
// A node may have to start from any snapshot that it keeps, and a peer may fetch it. So the
// messages that such a snapshot keeps must stay too. The *pin of a snapshot* is the lowest block
// that it needs: that of its oldest kept message, or else the next one. It never falls, so the
// oldest snapshot decides.
//
// A backup reads the messages of one state for minutes. It *holds* the pin meanwhile.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "base/time.hpp"
#include "core/kv/tree/tree.hpp"
#include "disk/storage/snapshots/snapshot_store.hpp"

namespace paxledger::upkeep {

class Pins {
 public:
  // A hold ends this long after its last renewal. An operator's prune is less patient.
  static constexpr int kTicksHeld = 60;
  static constexpr int kTicksHeldAgainstPrune = 5;
  // After this long, a renewal begins a new hold, at the pin of that moment.
  static constexpr int kTicksHeldInRowMax = 6 * 3600;

  Pins(const storage::SnapshotStore& snapshots, Duration tick)
      : snapshots_(snapshots), tick_(tick) {}

  void note_snapshot(Height snapshot, Height pin);
  // Returns the oldest snapshot if its pin is not known, as after a start.
  [[nodiscard]] std::optional<Height> unknown_snapshot() const;
  // Returns 1 if there is no snapshot, or the pin of the oldest one is not known.
  [[nodiscard]] Height of_snapshots() const;

  void hold(Instant now);
  // Returns kHeightMax unless the hold was renewed within that number of ticks.
  [[nodiscard]] Height held(Instant now, int ticks) const;

 private:
  struct Hold {
    Height pin;
    Instant began;
    Instant renewed;
  };

  const storage::SnapshotStore& snapshots_;
  Duration tick_;
  std::map<Height, Height> pins_;  // by the heights of the snapshots
  std::optional<Hold> hold_;
};

// Both return the pin of a snapshot, and take as long as a job may.
[[nodiscard]] Height pin_of_snapshot(const kv::Tree& tree, Height height);
// Errors: those of SnapshotReader and of `pace`.
[[nodiscard]] Result<Height> read_pin_of_snapshot(storage::Disk& disk, const std::string& path,
                                                  Height height, const storage::Pace& pace);

}  // namespace paxledger::upkeep
