// Opens a data directory and restores the state of a node.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/blocks/block_store.hpp"
#include "disk/storage/directory.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/log/log.hpp"
#include "disk/storage/notice.hpp"
#include "disk/storage/snapshots/snapshot_store.hpp"
#include "network/wire/log/log_record.hpp"

namespace paxledger::storage {

struct StorageOptions {
  std::string directory;
  std::string cluster_name;
  ClusterId cluster;  // of that name
  NodeId node;
  std::vector<NodeId> nodes;  // of the cluster, rising; used if this node founds it
  OpenMode mode = OpenMode::open;
  Incarnation fresh_incarnation;  // a random number, for a new directory or log
  LogOptions log;
  BlockStoreOptions blocks;
};

struct SnapshotConsumer {
  SnapshotLoader load;          // replaces the state. If empty, snapshots count as unreadable
  std::function<void()> reset;  // the loaded snapshot is not used: return to the empty state
};

// The fields after `snapshots` are those of engine::Recovered.
struct RecoveredStorage {
  DataDirectory directory;  // holds the lock: keep it as long as the log and the blocks
  std::unique_ptr<Log> log;
  std::unique_ptr<BlockStore> blocks;
  std::unique_ptr<SnapshotStore> snapshots;

  // Without acceptances up to the height of the blocks, because those slots are decided.
  paxos::DurableState durable;
  Slot log_complete_above;
  // Nonempty: log or blocks were damaged, with file, offset and height. Holes do not count.
  std::string damage;
  // Blocks up to this height existed before. 0 if none is missing.
  Height repair_through;
  std::vector<Notice> notices;
};

// Opens or creates the directory, reads the log, passes the newest usable snapshot to `snapshot`,
// and every later block to `consume` in order. If `consume` refuses a block, the chain is damaged
// there. Errors: those of DataDirectory::open, Log::open, recover_snapshots and BlockStore::open.
// Damage that peers can repair is not an error.
[[nodiscard]] Result<RecoveredStorage> recover_storage(Disk& disk, const StorageOptions& options,
                                                       const BlockConsumer& consume,
                                                       const Progress& progress,
                                                       const SnapshotConsumer& snapshot = {});

// Passes the newest usable snapshot and the intact blocks after it to the consumers, as
// recover_storage() does, and then the detached blocks that link. Changes nothing and needs no log.
// Returns what damage ended the blocks early; empty if none did. Errors: configuration (in use, of
// another cluster or format), io.
[[nodiscard]] Result<std::string> read_history(Disk& disk, const std::string& root,
                                               ClusterId cluster, const BlockConsumer& consume,
                                               const SnapshotConsumer& snapshot);

}  // namespace paxledger::storage
