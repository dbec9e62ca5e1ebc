#include "disk/storage/blocks/block_thread.hpp"

#include <malloc.h>
#include <pthread.h>

#include <iterator>
#include <span>
#include <utility>

#include "base/watchdog/watchdog.hpp"
#include "disk/storage/blocks/unwritten_blocks.hpp"

namespace paxledger::storage {

namespace {

using Clock = std::chrono::steady_clock;

}  // namespace

BlockThread::BlockThread(Disk& disk, std::unique_ptr<BlockStore> store, BlockThreadOptions options,
                         std::function<void(Height)> synced, FatalHandler fatal)
    : disk_(disk),
      store_(std::move(store)),
      options_(std::move(options)),
      synced_(std::move(synced)),
      fatal_(std::move(fatal)),
      dirty_(store_->unsynced_bytes() > 0),
      dirty_since_(Clock::now()) {
  writer_ = std::thread([this] { run(); });
}

BlockThread::~BlockThread() {
  stop();
}

void BlockThread::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  work_.notify_all();
  if (writer_.joinable()) writer_.join();
}

void BlockThread::enqueue(Task task) {
  {
    const std::lock_guard lock(mutex_);
    if (failed_) return;
    queue_.push_back(std::move(task));
    only_appends_ = false;
  }
  work_.notify_one();
}

void BlockThread::append(std::vector<ledger::Block> blocks) {
  std::size_t bytes = 0;
  for (const auto& block : blocks) bytes += ledger::kHeaderBytes + block.ops.size();
  {
    const std::lock_guard lock(mutex_);
    if (failed_) return;
    const bool first = queue_.empty();
    const bool was_urgent = is_urgent();
    if (first) gathered_since_ = Clock::now();
    queued_bytes_ += bytes;
    gathered_bytes_ += bytes;
    auto* last = first ? nullptr : std::get_if<Append>(&queue_.back());
    if (last != nullptr && last->bytes < options_.gather_bytes) {
      std::move(blocks.begin(), blocks.end(), std::back_inserter(last->blocks));
      last->bytes += bytes;
    } else {
      queue_.push_back(Append{std::move(blocks), bytes});
    }
    // In between, the writer is either gathering or busy.
    if (!first && (was_urgent || !is_urgent())) return;
  }
  work_.notify_one();
}

// Whether to run the queue without waiting for more blocks.
bool BlockThread::is_urgent() const {
  return !only_appends_ || gathered_bytes_ >= options_.gather_bytes;
}

void BlockThread::load(Height first, std::size_t bytes_max, Loaded loaded) {
  call([this, first, bytes_max, loaded = std::move(loaded)](BlockStore& store) -> Result<void> {
    auto blocks = store.read(first, bytes_max);
    if (blocks && blocks->empty()) blocks = waiting_blocks(first, bytes_max);
    loaded(std::move(blocks));
    return {};
  });
}

std::vector<SharedBytes> BlockThread::waiting_blocks(Height first, std::size_t bytes_max) const {
  for (const Task& task : tasks_) {
    const auto* const waiting = std::get_if<Append>(&task);
    if (waiting == nullptr) continue;
    auto blocks = read_unwritten(waiting->blocks, first, bytes_max);
    if (!blocks.empty()) return blocks;
  }
  return {};
}

void BlockThread::call(std::function<Result<void>(BlockStore&)> work) {
  enqueue(Call{std::move(work)});
}

void BlockThread::write(std::function<Result<void>(BlockStore&)> work) {
  enqueue(Call{std::move(work), true});
}

void BlockThread::sync(std::function<void(Height)> done) {
  enqueue(Sync{std::move(done)});
}

void BlockThread::quarantine_from(Height first, std::function<void()> done) {
  enqueue(Quarantine{first, std::move(done)});
}

// Waits for tasks, for the next sync, or for the next attempt on a full disk. False if the thread
// must end.
bool BlockThread::wait_for_tasks() {
  const watchdog::Idle idle;
  std::unique_lock lock(mutex_);
  const auto any = [this] { return !queue_.empty() || stopping_ || failed_; };
  if (disk_full_) {
    work_.wait_for(lock, kDiskFullRetryInterval, any);
  } else if (dirty_) {
    work_.wait_until(lock, dirty_since_ + options_.sync_interval, any);
  } else {
    work_.wait(lock, any);
  }
  if (!queue_.empty()) {
    work_.wait_until(lock, gathered_since_ + options_.gather_interval,
                     [this] { return is_urgent() || stopping_ || failed_; });
  }
  const bool ends = failed_ || (queue_.empty() && stopping_);
  std::move(queue_.begin(), queue_.end(), std::back_inserter(tasks_));
  queue_.clear();
  gathered_bytes_ = 0;
  only_appends_ = true;
  return !ends;
}

void BlockThread::run_tasks() {
  bool full = false;
  for (auto task = tasks_.begin(); task != tasks_.end() && !has_failed();) {
    if (full && std::holds_alternative<Quarantine>(*task)) {
      // Drop the blocks that wait for space. The log still has their values.
      task = tasks_.erase(tasks_.begin(), task);
      full = false;
    }
    const auto* const called = std::get_if<Call>(&*task);
    const bool needs_room = std::holds_alternative<Append>(*task) ||
                            std::holds_alternative<Sync>(*task) ||
                            (called != nullptr && called->needs_room);
    const bool done =
        !(full && needs_room) && std::visit([this](auto& one) { return run_task(one); }, *task);
    watchdog::note_progress();
    full = full || !done;
    task = done ? tasks_.erase(task) : std::next(task);
  }
  disk_full_ = full;
}

void BlockThread::run() {
  ::pthread_setname_np(::pthread_self(), kName);
  const watchdog::WatchedThread watched(kName, kDiskStallLimit);
  while (wait_for_tasks()) {
    run_tasks();
    // In a node without writes, the ticks of the upkeep lead here.
    if (memory_release_.take_if_due(Clock::now(), counters_.bytes)) ::malloc_trim(0);
    if (!dirty_) continue;
    const bool is_old = Clock::now() >= dirty_since_ + options_.sync_interval;
    if (is_old || store_->unsynced_bytes() >= options_.sync_bytes) sync_store();
  }
  if (!has_failed() && dirty_) sync_store();
}

bool BlockThread::run_task(Append& task) {
  const auto start = Clock::now();
  const std::uint64_t before = store_->unsynced_bytes();
  // Skip blocks that were written before the disk was full.
  const std::uint64_t done =
      store_->height().next().value() - task.blocks.front().header.height.value();
  const auto appended = store_->append(std::span(task.blocks).subspan(done));
  if (!dirty_) dirty_since_ = start;
  dirty_ = true;
  // Also for a part, if the disk is full.
  if (auto told = options_.appended ? options_.appended(*store_) : Result<void>(); !told) {
    fail(told.error());
    return true;
  }
  if (!appended) {
    if (appended.error().code == ErrorCode::disk_full) return false;
    fail(appended.error());
    return true;
  }
  counters_.records.fetch_add(task.blocks.size(), std::memory_order_relaxed);
  counters_.batches.fetch_add(1, std::memory_order_relaxed);
  const std::uint64_t after = store_->unsynced_bytes();
  counters_.bytes.fetch_add(after >= before ? after - before : after, std::memory_order_relaxed);
  queued_bytes_ -= task.bytes;
  // Do not wait for the end of a long queue, so that a power loss costs few blocks.
  if (store_->unsynced_bytes() >= options_.sync_bytes) sync_store();
  return true;
}

bool BlockThread::run_task(Call& task) {
  const auto done = task.work(*store_);
  if (done) return true;
  if (done.error().code == ErrorCode::disk_full) return !task.needs_room;
  fail(done.error());
  return true;
}

bool BlockThread::run_task(Sync& task) {
  sync_store();
  if (!has_failed() && task.done) task.done(store_->synced());
  return true;
}

bool BlockThread::run_task(Quarantine& task) {
  const auto moved = store_->quarantine_from(task.first);
  if (!moved) {
    fail(moved.error());
  } else if (task.done) {
    task.done();
  }
  return true;
}

void BlockThread::sync_store() {
  const auto start = Clock::now();
  const auto height = store_->sync();
  if (!height) return fail(height.error());
  dirty_ = false;
  counters_.observe_sync(start);
  if (synced_) synced_(*height);
}

bool BlockThread::has_failed() {
  const std::lock_guard lock(mutex_);
  return failed_;
}

void BlockThread::fail(const Error& error) {
  {
    const std::lock_guard lock(mutex_);
    failed_ = true;
  }
  fatal_(error);
}

}  // namespace paxledger::storage
