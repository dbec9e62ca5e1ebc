// When a node writes a snapshot.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/state_hasher.hpp"
#include "core/engine/io.hpp"
#include "core/engine/state/applied_state.hpp"

namespace paxledger::engine {

class SnapshotSchedule {
 public:
  // `history_bytes`: of the blocks up to the newest snapshot. `kept_bytes_max`: the node is to keep
  // only this many bytes of blocks.
  SnapshotSchedule(Height newest, std::uint64_t history_bytes, std::uint64_t interval_bytes_min,
                   std::uint64_t kept_bytes_max = UINT64_MAX)
      : newest_(newest),
        history_bytes_(history_bytes),
        interval_bytes_min_(interval_bytes_min),
        kept_interval_bytes_(interval_within(kept_bytes_max, interval_bytes_min)) {}

  // On disk; 0 if there is none.
  [[nodiscard]] Height newest() const { return newest_; }
  [[nodiscard]] bool is_writing() const { return is_writing_; }

  [[nodiscard]] bool is_due(const StateCopy& verified, const AppliedState& applied) const {
    if (wanted_above_ && verified.height() > std::max(*wanted_above_, newest_)) return true;
    const std::uint64_t interval = interval_for(applied.store().tree().encoded_bytes());
    return verified.height() > newest_ && verified.history_bytes >= history_bytes_ + interval;
  }

  void want_above(Height height) { wanted_above_ = height; }

  void write(const StateCopy& verified, Output& out) {
    if (wanted_above_ < verified.height()) wanted_above_.reset();
    is_writing_ = true;
    history_bytes_ = verified.history_bytes;
    out.snapshot = verified;
  }

  void on_changed(const SnapshotsChanged& changed) {
    if (changed.newest < newest_) history_bytes_ = 0;  // replace it at once
    newest_ = changed.newest;
    is_writing_ = false;
  }

  // No exploration prunes by a command.
  void hash_into(StateHasher& hasher) const { hasher.add(newest_, history_bytes_, is_writing_); }

 private:
  // Pruning leaves the blocks after the older of two snapshots. These are two intervals, each
  // rounded up to a checkpoint, and up to one checkpoint while the next snapshot is hashed.
  static std::uint64_t interval_within(std::uint64_t kept_bytes, std::uint64_t checkpoint_bytes) {
    return (kept_bytes - std::min(kept_bytes, 3 * checkpoint_bytes)) / 2;
  }

  // Returns the bytes of blocks between two snapshots of `size` bytes (docs/decisions/0137).
  [[nodiscard]] std::uint64_t interval_for(std::uint64_t size) const {
    // Below this, snapshots would write more than three times as much as the blocks.
    const std::uint64_t shortest = std::max(interval_bytes_min_, size / 3);
    if (history_bytes_ == 0) return shortest;  // There is no snapshot, or one was lost.
    // A long interval spares the disk, but a start must apply its blocks.
    const std::uint64_t for_the_disk = 2 * size;
    const std::uint64_t for_a_start = std::max(8 * interval_bytes_min_, size / 2);
    return std::max(shortest, std::min({for_the_disk, for_a_start, kept_interval_bytes_}));
  }

  Height newest_;
  std::uint64_t history_bytes_;  // at the last attempt to write one
  std::uint64_t interval_bytes_min_;
  std::uint64_t kept_interval_bytes_;  // Two such intervals fit into the retention.
  bool is_writing_ = false;
  std::optional<Height> wanted_above_;
};

}  // namespace paxledger::engine
