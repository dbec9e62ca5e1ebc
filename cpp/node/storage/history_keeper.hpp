// The history of a running node (history/store.hpp), which the block thread writes and reads.
#pragma once

#include <atomic>
#include <deque>
#include <future>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "history/past_keys.hpp"
#include "history/reader.hpp"
#include "history/store.hpp"
#include "kv/changes/block_record.hpp"
#include "node/clients/block_reads.hpp"
#include "node/events.hpp"
#include "storage/blocks/block_thread.hpp"
#include "storage/disk/background_thread.hpp"

namespace paxledger::node {

// If the history lacks blocks and the node has all from block 1 on, a thread of its own applies
// them to an empty state. That happens after an upgrade, and after damage to the history. The
// same thread writes a new base before blocks are pruned.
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
  // From the event loop, often, after its blocks were appended. It mostly does nothing.
  void offer_state(const kv::StateMachine& state);
  // No block may be pruned meanwhile.
  [[nodiscard]] bool is_deriving() const { return is_deriving_; }

  // After blocks were appended. Errors of these three: io; disk_full only of save().
  Result<void> follow(storage::BlockStore& blocks);
  Result<void> save() { return store_.save(); }
  // About every second. It also frees the blocks that reads have opened.
  Result<void> prune(storage::BlockStore& blocks);
  // See history::Store::cut.
  Result<void> cut(storage::BlockStore& blocks, Height first);
  // Both in the block thread.
  [[nodiscard]] std::uint64_t bytes() const { return store_.bytes(); }
  [[nodiscard]] bool writes_base() const { return is_rolling_; }

  // In the block thread: the last block that may go now. It begins to write the base for the rest.
  [[nodiscard]] Height permit_pruning(Height first_wanted);

  // Of `count` blocks from `first` on; empty where they are unknown.
  std::vector<SharedBytes> outcomes(storage::BlockStore& blocks, Height first, std::size_t count);
  // Errors: those of history::Reader; repairing, while what is needed is being derived; damaged
  // only for a block.
  Result<HistoryPage> answer(storage::BlockStore& blocks, const HistoryRead& asked);

 private:
  // Runs `work` with a reader that has all changes up to `revision`. Errors: as answer().
  Result<void> read(storage::BlockStore& blocks, Revision revision,
                    const std::function<Result<void>(history::Reader&)>& work);
  template <class Value, class Work>
  Result<Value> read(storage::BlockStore& blocks, Revision revision, const Work& work) {
    std::optional<Result<Value>> value;
    const auto done = read(blocks, revision, [&](history::Reader& reader) {
      return (value = work(reader))->ok() ? Result<void>() : value->error();
    });
    return done ? std::move(*value) : done.error();
  }
  void derive_if_missing(const storage::BlockStore& blocks);
  void on_damage(storage::BlockStore& blocks, const Error& error);

  // In the thread of its own. Errors: shutting_down, beside those of the work.
  template <class Value, class Work>
  Result<Value> in_block_thread(Work work) {
    const auto promise = std::make_shared<std::promise<Result<Value>>>();
    auto result = promise->get_future();
    blocks_->call([promise, work = std::move(work)](storage::BlockStore& blocks) {
      promise->set_value(work(blocks));
      return Result<void>();
    });
    do {
      if (auto runs = thread_.sleep({}); !runs) return runs.error();
    } while (result.wait_for(std::chrono::milliseconds(50)) != std::future_status::ready);
    return result.get();
  }
  Result<void> derive(history::Store& earlier, Height last);
  void roll_base(Height height);
  Result<void> write_base(Height height, Duration& worked);
  Result<history::State> await_state();

  history::Store store_;
  std::shared_ptr<history::OpenBlocks> open_blocks_ = std::make_shared<history::OpenBlocks>();
  const ClusterId cluster_;
  storage::BlockThread* blocks_ = nullptr;
  std::mutex mutex_;
  std::deque<kv::BlockRecord> submitted_;  // under mutex_
  std::atomic<bool> is_deriving_ = false;
  std::optional<history::State> offered_;  // under mutex_
  std::atomic<bool> wants_state_ = false;
  // Of the base; the block thread's.
  bool is_rolling_ = false;
  bool has_roll_failed_ = false;
  Instant next_roll_;
  storage::BackgroundThread thread_{"history", 10};
};

}  // namespace paxledger::node
