// The disk work for snapshots and pruning, spread over the threads of a node.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "engine/io.hpp"
#include "kv/commands/prune.hpp"
#include "node/events.hpp"
#include "node/storage/disk_growth.hpp"
#include "node/storage/history_keeper.hpp"
#include "storage/blocks/block_thread.hpp"
#include "storage/disk/background_thread.hpp"
#include "storage/log/log_thread.hpp"
#include "storage/snapshots/snapshot_store.hpp"

namespace paxledger::node {

// Long work runs in the snapshot thread. Pieces of a transfer pass through the block thread, so
// that they do not wait for it. No call but stop() waits for the disk.
//
// Invariant: no block file is pruned while the blocks are verified, or their history is derived.
class SnapshotTasks {
 public:
  // `archive` may be empty. Call stop(), and then stop `blocks` and `log`, before destroying this.
  SnapshotTasks(storage::Disk& disk, storage::DirectoryPaths paths, std::string archive,
                std::unique_ptr<storage::SnapshotStore> store, storage::LogThread& log,
                storage::BlockThread& blocks, HistoryKeeper& history,
                const storage::BlockStore::Extent& extent, EventMailbox& events);

  // Syncs the history and the blocks first. Answers by SnapshotsUpdated.
  void write(engine::StateCopy copy, bool is_repairing);
  // Both set the pace of write() and prune().
  void set_signer_busy(bool is_busy) { is_signer_busy_ = is_busy; }
  void count(const std::vector<ledger::Block>& appended);
  // Answers by SnapshotRead.
  void read(const engine::LoadSnapshot& wanted);
  // Answers by SnapshotReceived. Drops the piece if the last one is not stored yet.
  void receive(const paxos::SnapshotPiece& piece);
  struct PruningRound {
    engine::Retention retention;
    Timestamp now;
    kv::PruneMark mark;
    Height urgent_first;  // whole files below it go too: the disk is too full to log a kv::Prune
  };
  // Removes old snapshots and block files, unless that is still under way.
  void prune(const PruningRound& round);
  // The height above which the node needs a snapshot before it can carry out this mark.
  [[nodiscard]] std::optional<Height> snapshot_wanted(const kv::PruneMark& mark) const;
  // Verifies blocks and snapshots. Answers by ChainVerified.
  void verify(RequestKey request, bool while_repairing);
  // Stops, and quarantines the snapshots from `first` on before later work of the block thread.
  void quarantine_from(Height first);
  // Abandons the long work.
  void stop() { thread_.stop(); }

  [[nodiscard]] Height newest() const { return store_->newest(); }
  [[nodiscard]] Height first_block() const { return first_block_; }
  // The block of the last kv::Prune that this node has carried out.
  [[nodiscard]] Height pruned() const { return pruned_; }
  // At the last prune().
  [[nodiscard]] DiskUse disk_use() const;

 private:
  // For work that begins now (node/storage/snapshot_pace.hpp).
  storage::Pace pace_by(std::function<std::uint64_t()> bytes_done);
  SnapshotsUpdated::Cause write_now(engine::StateCopy copy);
  void report_loss(Height newest_before);
  void push(Event event);

  // pruning_tasks.cpp
  storage::Pace pruning_pace();
  Result<void> prune_blocks(storage::BlockStore& blocks, Height through, const PruningRound& round);
  bool cut(storage::BlockStore& blocks, Height through, Height first);
  Result<void> finish_pruning(const kv::PruneMark& mark);
  [[nodiscard]] Height read_pruned() const;
  void report_pruning(const Error& error);
  void note_use(const storage::BlockStore::Extent& extent, std::uint64_t index_bytes);
  void note_free_space();

  storage::Disk& disk_;
  const storage::DirectoryPaths paths_;
  const std::string archive_;
  const std::unique_ptr<storage::SnapshotStore> store_;
  storage::LogThread& log_;
  storage::BlockThread& blocks_;
  HistoryKeeper& history_;
  EventMailbox& events_;
  std::atomic<Height> first_block_;
  std::atomic<Height> pruned_;
  mutable std::mutex use_mutex_;
  DiskUse use_;
  std::atomic<std::uint64_t> appended_bytes_ = 0;
  std::atomic<bool> is_signer_busy_ = false;
  std::atomic<bool> is_pruning_ = false;
  std::atomic<bool> is_receiving_ = false;
  std::atomic<int> verifications_ = 0;
  std::atomic<int> waiting_clients_ = 0;  // for the snapshot thread
  bool hurries_ = false;                  // the snapshot thread, which alone uses this
  // A tenth of a busy processor. With less, the history could grow faster than it is pruned.
  storage::BackgroundThread thread_{"snapshots", 10};
};

}  // namespace paxledger::node
