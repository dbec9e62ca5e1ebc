// Chooses the snapshot that a node starts from. It tries them from the newest to the oldest:
//
//  1. A damaged snapshot is quarantined, or removed if it is a peer's. An unreadable one stays.
//  2. An intact snapshot is used, whatever has become of the blocks below it. Those are holes.
//     Only an intact block of its height with another hash refutes it, unless the node has pruned
//     and can ask its peers.
//  3. A node without blocks that has received a snapshot begins its history after it.
//  4. If no snapshot is usable, the history starts at block 1 again: pruned blocks count as lost,
//     and the others are detached.
//
// None of this changes the log. It holds every acceptance above its complete_above, and the node
// does not vote below that height, wherever it starts.
//
// Nothing is moved before the choice is made, and every step may be repeated after a crash.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/recovery/recovery.hpp"

namespace paxledger::storage {

struct RecoveredSnapshots {
  BlockStart start;
  bool is_received = false;  // start.snapshot is
  std::set<Height> heights;  // that count
  Height pruned_through;     // rule 4: these blocks were durable
  Height newest;             // of its own snapshots, usable or not
  std::string damage;        // if blocks above the snapshot may be lost
  std::vector<Notice> notices;
};

// Errors: io, also if the only usable snapshot may be one that cannot be read; configuration (newer
// format); damaged, only without peers.
[[nodiscard]] Result<RecoveredSnapshots> recover_snapshots(Disk& disk,
                                                           const StorageOptions& options,
                                                           const SnapshotConsumer& consumer);

// Gives the chosen received snapshot its final name, and removes other received ones. Precondition:
// the blocks are synced.
Result<void> finish_snapshots(Disk& disk, const DirectoryPaths& paths,
                              const RecoveredSnapshots& recovered);

}  // namespace paxledger::storage
