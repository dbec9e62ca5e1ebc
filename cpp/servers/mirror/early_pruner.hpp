// Gives up the oldest history when a disk nears its reserve, for the setting `mirror.prune_early`.
//
// It logs the same command as `paxledger prune`, and waits until the node has carried that out.
// If even the whole history would not make enough room, other files fill the disk. The history then
// stays, and the mirror stops at the reserve.
#pragma once

#include <optional>

#include "servers/mirror/clock.hpp"
#include "servers/mirror/disk_guard.hpp"

namespace paxledger::mirror {

// Returns the first block to keep, or nothing if no pruning is due or none would help.
[[nodiscard]] std::optional<Height> early_horizon(const NodeDisk& disk,
                                                  std::uint64_t awaited_bytes);

class EarlyPruner {
 public:
  explicit EarlyPruner(client::Client& ledger) : ledger_(ledger) {}

  // Returns the time up to which the history goes, if it has logged a pruning.
  // Errors: those of the cluster.
  Result<std::optional<Timestamp>> prune_if_due(const NodeDisk& disk, std::uint64_t awaited_bytes);

 private:
  client::Client& ledger_;
  SteadyClock::time_point rests_until_;
};

}  // namespace paxledger::mirror
