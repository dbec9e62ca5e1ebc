// The history of a running node (history/store.hpp), which the block thread writes and reads.
#pragma once

#include <atomic>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "history/reader.hpp"
#include "history/store.hpp"
#include "kv/changes/block_record.hpp"
#include "node/clients/block_reads.hpp"
#include "node/events.hpp"
#include "storage/blocks/block_thread.hpp"
#include "storage/disk/background_thread.hpp"

namespace paxledger::node {

// If the history lacks blocks and the node has all from block 1 on, a thread of its own applies
// them to an empty state. That happens after an upgrade, and after damage to the history.
//
// Invariant: a function that takes the BlockStore runs in the block thread, and finds the records
// of all its blocks in the history.
class HistoryKeeper {
 public:
  HistoryKeeper(history::Store store, ClusterId cluster)
      : store_(std::move(store)), cluster_(cluster) {}

  // Call stop(), and then stop `blocks`, before destroying this.
  void start(storage::BlockThread& blocks);
  void stop() { thread_.stop(); }

  // From the event loop, before their blocks are appended.
  void submit(std::vector<kv::BlockRecord> records);
  // No block may be pruned meanwhile.
  [[nodiscard]] bool is_deriving() const { return is_deriving_; }

  // After blocks were appended. Errors of these three: io; disk_full only of save().
  Result<void> follow(storage::BlockStore& blocks);
  Result<void> save() { return store_.save(); }
  Result<void> prune(storage::BlockStore& blocks) { return store_.prune(blocks.first()); }

  // Of `count` blocks from `first` on; empty where they are unknown.
  std::vector<SharedBytes> outcomes(storage::BlockStore& blocks, Height first, std::size_t count);
  // Errors: those of history::Reader; repairing, while what is needed is being derived; damaged
  // only for a block.
  Result<HistoryPage> answer(storage::BlockStore& blocks, const HistoryRead& asked);

 private:
  void derive_if_missing(const storage::BlockStore& blocks);
  // In the thread of its own.
  Result<void> derive(history::Store& earlier, Height last);
  Result<std::vector<SharedBytes>> load(Height first);
  void on_damage(storage::BlockStore& blocks, const Error& error);

  history::Store store_;
  const ClusterId cluster_;
  storage::BlockThread* blocks_ = nullptr;
  std::mutex mutex_;
  std::deque<kv::BlockRecord> submitted_;  // under mutex_
  std::atomic<bool> is_deriving_ = false;
  storage::BackgroundThread thread_{"history", 10};
};

}  // namespace paxledger::node
