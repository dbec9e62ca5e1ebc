// Reads the activity of a cluster, with Kubernetes' changes joined by incident instead of by
// prefix. The command `activity` and the console both show this.
#pragma once

#include <functional>
#include <optional>

#include "client/history/activity.hpp"
#include "undo/kube/bursts/burst_search.hpp"

namespace paxledger::kube {

struct BurstProgress : client::ActivityProgress {
  std::optional<Timestamp> oldest;  // of all changes that were read
  bool has_kubernetes = false;
  bool has_pending = false;                  // as in BurstSearch
  std::optional<Timestamp> only_counted_to;  // the same
};

struct BurstVisitor {
  // Gets the tallies that the query asks for, except those of Leases and Events.
  std::function<void(const kv::Tally&)> tally = [](const kv::Tally& /*tally*/) {};
  std::function<void(const kv::Tally&)> keys;  // Gets each burst of plain keys.
  std::function<void(const Burst&)> objects;
  // Is called after each page. Returns whether to continue; if not, the bursts of objects end
  // there.
  std::function<bool(const BurstProgress&)> progress;
};

// Blocks. With a namespace in `objects`, it leaves plain keys out. Precondition: the depth is 0.
// Errors: those of client::read_activity() and of a store.
[[nodiscard]] Result<BurstProgress> read_bursts(client::Client& db,
                                                const client::ActivityQuery& query,
                                                const BurstQuery& objects,
                                                const BurstVisitor& visit);

}  // namespace paxledger::kube
