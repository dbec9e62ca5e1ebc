#include "disk/storage/log/log_thread.hpp"

#include <pthread.h>

#include <chrono>
#include <utility>

#include "base/watchdog/watchdog.hpp"

namespace paxledger::storage {

LogThread::LogThread(Disk& disk, std::unique_ptr<Log> log, LogThreadOptions options,
                     std::function<void(Ticket)> durable, FatalHandler fatal)
    : disk_(disk),
      log_(std::move(log)),
      options_(options),
      durable_(std::move(durable)),
      fatal_(std::move(fatal)),
      spare_path_(log_->spare_path()),
      spare_bytes_(log_->segment_bytes()),
      grown_(spare_bytes_) {  // the first segment may be nearly full, so do not wait
  if (options_.prepare_ahead) {
    spare_state_ = Spare::wanted;
    preparer_ = std::thread([this] { run_preparer(); });
  }
  writer_ = std::thread([this] { run(); });
}

LogThread::~LogThread() {
  stop();
}

void LogThread::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  work_.notify_all();
  spare_.notify_all();
  if (writer_.joinable()) writer_.join();
  if (preparer_.joinable()) preparer_.join();
}

void LogThread::submit(Ticket ticket, std::vector<paxos::DurableRecord> records) {
  {
    const std::lock_guard lock(mutex_);
    if (failed_) return;
    queue_.submit(ticket, std::move(records));
  }
  work_.notify_one();
}

void LogThread::trim(Height blocks_through) {
  {
    const std::lock_guard lock(mutex_);
    if (!queue_.trim(blocks_through)) return;
  }
  work_.notify_one();
}

void LogThread::forget(Height mark) {
  {
    const std::lock_guard lock(mutex_);
    to_forget_ = mark;
  }
  work_.notify_one();
}

// Does not wait for room, since records may still fit. Returns false if the thread must end.
bool LogThread::try_to_forget(Height mark) {
  const auto is_done = log_->forget(mark);
  if (is_done && *is_done) forgotten_ = mark;
  awaited_slot_ = log_->awaited_slot();
  return is_done || is_done.error().code == ErrorCode::disk_full || fail(is_done.error());
}

void LogThread::run() {
  ::pthread_setname_np(::pthread_self(), kName);
  const watchdog::WatchedThread watched(kName, kDiskStallLimit);
  for (;;) {
    LogWork work;
    std::optional<Height> to_forget;
    {
      const watchdog::Idle idle;
      std::unique_lock lock(mutex_);
      work_.wait(lock, [this] { return !queue_.empty() || to_forget_ || stopping_; });
      if (queue_.empty() && stopping_) return;
      to_forget = std::exchange(to_forget_, std::nullopt);
      work = queue_.take(options_.group_bytes_max);
      if (spare_state_ == Spare::ready) {
        log_->spare_is_ready();
        spare_state_ = Spare::handed_over;
      }
    }
    if (reuses_files_) log_->reuse_files();
    const bool written = write_group(std::move(work.records), work.highest) &&
                         (!work.trim_to || write([&] { return log_->trim(*work.trim_to); }));
    if (!written || (to_forget && !try_to_forget(*to_forget))) return;
    bool preparer_goes_on = false;
    {
      const std::lock_guard lock(mutex_);
      const bool waits = grown_ < grown_wanted_;
      grown_ += log_->last_write_bytes();
      preparer_goes_on = waits && grown_ >= grown_wanted_;
      // The log used the spare, so prepare the next one.
      if (spare_state_ == Spare::handed_over && log_->wants_spare()) {
        spare_state_ = Spare::wanted;
        grown_ = grown_wanted_ = 0;
        preparer_goes_on = true;
      }
    }
    if (preparer_goes_on) spare_.notify_one();
  }
}

bool LogThread::write_group(std::vector<paxos::DurableRecord> records, Ticket highest) {
  if (!records.empty()) {
    const auto start = std::chrono::steady_clock::now();
    if (!write([&] { return log_->append(records); })) return false;
    position_ = log_->next_sequence();
    counters_.observe_sync(start);
    counters_.batches.fetch_add(1, std::memory_order_relaxed);
    counters_.records.fetch_add(records.size(), std::memory_order_relaxed);
    counters_.bytes.fetch_add(log_->last_write_bytes(), std::memory_order_relaxed);
  }
  if (highest != Ticket(0)) durable_(highest);
  return true;
}

// Repeats the operation while the disk is full. False if the thread must end.
bool LogThread::write(const std::function<Result<void>()>& operation) {
  for (;;) {
    const auto written = operation();
    writer_full_ = !written && written.error().code == ErrorCode::disk_full;
    if (written) return true;
    if (!writer_full_) return fail(written.error());
    if (!wait_for_room(work_)) return false;
  }
}

bool LogThread::wait_for_room(std::condition_variable& condition) {
  const watchdog::Idle idle;
  std::unique_lock lock(mutex_);
  return !condition.wait_for(lock, kDiskFullRetryInterval, [this] { return stopping_ || failed_; });
}

bool LogThread::fail(const Error& error) {
  {
    const std::lock_guard lock(mutex_);
    failed_ = true;
  }
  spare_.notify_all();
  fatal_(error);
  return false;
}

// Spreads the zeros over the time in which the current segment fills. All nodes fill their segments
// at the same time, so otherwise the syncs of all nodes would be slow at the same time.
void LogThread::keep_pace(std::uint64_t prepared) {
  const watchdog::Idle idle;
  std::unique_lock lock(mutex_);
  grown_wanted_ = prepared / options_.zeros_per_byte;
  spare_.wait(lock, [this] { return grown_ >= grown_wanted_ || stopping_ || failed_; });
}

void LogThread::run_preparer() {
  ::pthread_setname_np(::pthread_self(), "log preparer");
  const watchdog::WatchedThread watched("log preparer");
  for (;;) {
    {
      const watchdog::Idle idle;
      std::unique_lock lock(mutex_);
      spare_.wait(lock, [this] { return spare_state_ == Spare::wanted || stopping_ || failed_; });
      if (stopping_ || failed_) return;
    }
    const auto prepared =
        prepare_spare(disk_, spare_path_, spare_bytes_, [this](std::uint64_t done) {
          preparer_full_ = false;  // the space is allocated
          keep_pace(done);
        });
    preparer_full_ = !prepared && prepared.error().code == ErrorCode::disk_full;
    if (preparer_full_) {
      if (!wait_for_room(spare_)) return;
      continue;
    }
    if (!prepared) {
      fail(prepared.error());
      return;
    }
    const std::lock_guard lock(mutex_);
    spare_state_ = Spare::ready;
  }
}

}  // namespace paxledger::storage
