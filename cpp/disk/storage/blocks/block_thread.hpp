// The thread that writes and reads the block files.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "core/ledger/block.hpp"
#include "disk/storage/blocks/block_store.hpp"
#include "disk/storage/blocks/memory_release.hpp"
#include "disk/storage/disk/fatal.hpp"
#include "disk/storage/disk/sync_counters.hpp"

namespace paxledger::storage {

struct BlockThreadOptions {
  // Write appended blocks at this size, or this long after the first one: waking a thread for every
  // block costs more than writing it. Any other operation writes them at once.
  std::size_t gather_bytes = std::size_t{256} << 10;
  Duration gather_interval = std::chrono::milliseconds(50);
  std::uint64_t sync_bytes = std::uint64_t{32} << 20;  // sync after appending this much
  Duration sync_interval = std::chrono::seconds(5);    // … or this long after an append
  // If set, runs after blocks were appended, before any other operation. An error is fatal.
  std::function<Result<void>(BlockStore&)> appended;
};

// Owns the block store. Blocks that are not synced yet may be lost; the log still has their values.
//
// Guarantees:
//  1. Operations run in the order of the calls. Callbacks run in this object's thread.
//  2. No call waits for the disk. Callers limit queued_bytes().
//  3. While the disk is full, appends and syncs are repeated every second, and reads continue.
//  4. After the first failed write or sync it calls the fatal handler, which by default ends the
//     process, and writes nothing more.
// All public functions are thread-safe.
class BlockThread {
 public:
  static constexpr const char* kName = "blocks";  // The watchdog knows the thread by it.

  using Loaded = std::function<void(Result<std::vector<SharedBytes>>)>;

  // Calls `synced(h)` once the blocks up to h are synced, for LogThread::trim.
  BlockThread(Disk& disk, std::unique_ptr<BlockStore> store, BlockThreadOptions options,
              std::function<void(Height)> synced, FatalHandler fatal = end_the_process);
  // Calls stop().
  ~BlockThread();
  BlockThread(const BlockThread&) = delete;
  BlockThread& operator=(const BlockThread&) = delete;

  // Precondition: the heights continue without a gap.
  void append(std::vector<ledger::Block> blocks);
  // See BlockStore::read. Also gives blocks that wait for room.
  void load(Height first, std::size_t bytes_max, Loaded loaded);
  // Returns those of the blocks from `first` on that wait for room. Only `work` of call() may ask.
  [[nodiscard]] std::vector<SharedBytes> waiting_blocks(Height first, std::size_t bytes_max) const;
  // `done` may be empty.
  void sync(std::function<void(Height)> done = {});
  // See BlockStore::quarantine_from. A failure is fatal.
  void quarantine_from(Height first, std::function<void()> done);
  // Runs `work` with the store, also while the disk is full. An error is fatal, except disk_full.
  void call(std::function<Result<void>(BlockStore&)> work);
  // As call(), but waits for earlier appends, and repeats `work` while it returns disk_full.
  void write(std::function<Result<void>(BlockStore&)> work);
  // Completes all operations, except writes to a full disk, syncs, and ends the thread. Call
  // nothing else afterwards. Idempotent.
  void stop();

  [[nodiscard]] const SyncCounters& counters() const { return counters_; }
  // Returns the size of the blocks that are not written yet.
  [[nodiscard]] std::size_t queued_bytes() const { return queued_bytes_; }
  [[nodiscard]] bool is_disk_full() const { return disk_full_; }
  // From then on, operations are dropped without a callback.
  [[nodiscard]] bool has_failed();

 private:
  struct Append {
    std::vector<ledger::Block> blocks;
    std::size_t bytes = 0;
  };
  struct Sync {
    std::function<void(Height)> done;
  };
  struct Quarantine {
    Height first;
    std::function<void()> done;
  };
  struct Call {
    std::function<Result<void>(BlockStore&)> work;
    bool needs_room = false;
  };
  using Task = std::variant<Append, Call, Sync, Quarantine>;

  void run();
  void enqueue(Task task);
  [[nodiscard]] bool is_urgent() const;
  bool wait_for_tasks();
  void run_tasks();
  // False if the disk is full: repeat the task.
  bool run_task(Append& task);
  bool run_task(Call& task);
  bool run_task(Sync& task);
  bool run_task(Quarantine& task);
  void sync_store();
  void fail(const Error& error);

  Disk& disk_;
  std::unique_ptr<BlockStore> store_;  // used by the writer only
  BlockThreadOptions options_;
  std::function<void(Height)> synced_;
  FatalHandler fatal_;
  SyncCounters counters_;

  std::mutex mutex_;
  std::condition_variable work_;
  std::deque<Task> queue_;
  std::deque<Task> tasks_;  // taken from queue_; used by the writer only
  std::atomic<std::size_t> queued_bytes_ = 0;
  std::atomic<bool> disk_full_ = false;
  std::size_t gathered_bytes_ = 0;  // of appends in queue_
  bool only_appends_ = true;        // in queue_
  std::chrono::steady_clock::time_point gathered_since_;
  bool stopping_ = false;
  bool failed_ = false;
  bool dirty_ = false;  // used by the writer only
  std::chrono::steady_clock::time_point dirty_since_;
  MemoryRelease memory_release_;

  std::thread writer_;
};

}  // namespace paxledger::storage
