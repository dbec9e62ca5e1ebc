// The thread that writes the log.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/disk/fatal.hpp"
#include "disk/storage/disk/sync_counters.hpp"
#include "disk/storage/log/log.hpp"
#include "disk/storage/log/log_queue.hpp"
#include "network/wire/log/log_record.hpp"

namespace paxledger::storage {

struct LogThreadOptions {
  // Limits one write, approximately.
  std::size_t group_bytes_max = std::size_t{16} << 20;
  // Prepares the next segment in a second thread.
  bool prepare_ahead = true;
  // Zeros of the next segment that may be written per byte of the log. More than one, so that the
  // segment is ready in time.
  std::uint64_t zeros_per_byte = 2;
};

// Owns the log. Group commit: submissions that arrive during a sync share the next write.
//
// Guarantees:
//  1. `durable(t)` is called by this object's thread, with rising tickets, once all records of the
//     tickets up to t survive a power loss.
//  2. After the first failed write or sync it calls the fatal handler, which by default ends the
//     process, and writes and reports nothing more.
//  3. While the disk is full, it repeats writes.
//  4. submit() never waits for the disk. Callers limit the queue.
// All public functions are thread-safe. Tickets rise from one submit() to the next.
class LogThread {
 public:
  static constexpr const char* kName = "log";  // The watchdog knows the writer by it.

  LogThread(Disk& disk, std::unique_ptr<Log> log, LogThreadOptions options,
            std::function<void(Ticket)> durable, FatalHandler fatal = end_the_process);
  // Calls stop().
  ~LogThread();
  LogThread(const LogThread&) = delete;
  LogThread& operator=(const LogThread&) = delete;

  void submit(Ticket ticket, std::vector<paxos::DurableRecord> records);
  // See Log::trim.
  void trim(Height blocks_through);
  // See Log::forget. One attempt: call it again until forgotten() has reached the mark.
  void forget(Height mark);
  [[nodiscard]] Height forgotten() const { return forgotten_; }
  // Log::awaited_slot() as of the last attempt.
  [[nodiscard]] Slot awaited_slot() const { return awaited_slot_; }
  // See Log::reuse_files.
  void reuse_files() { reuses_files_ = true; }
  // Writes all submissions, unless the disk is full, and ends the threads. Do not call submit()
  // afterwards. Idempotent.
  void stop();

  [[nodiscard]] const SyncCounters& counters() const { return counters_; }
  // Log::next_sequence() as of the last write, which is durable. 0 before the first.
  [[nodiscard]] std::uint64_t position() const { return position_; }
  // Whether there is no space for the next segment, or for submitted records.
  [[nodiscard]] bool is_disk_full() const { return writer_full_ || preparer_full_; }

 private:
  void run();
  void run_preparer();
  void keep_pace(std::uint64_t prepared);
  bool write_group(std::vector<paxos::DurableRecord> records, Ticket highest);
  bool try_to_forget(Height mark);
  bool write(const std::function<Result<void>()>& operation);
  bool wait_for_room(std::condition_variable& condition);
  bool fail(const Error& error);

  Disk& disk_;
  std::unique_ptr<Log> log_;  // used by the writer only
  LogThreadOptions options_;
  std::function<void(Ticket)> durable_;
  FatalHandler fatal_;
  SyncCounters counters_;
  std::atomic<std::uint64_t> position_ = 0;
  std::atomic<Height> forgotten_;
  std::atomic<Slot> awaited_slot_;
  std::atomic<bool> reuses_files_ = false;
  std::atomic<bool> writer_full_ = false;
  std::atomic<bool> preparer_full_ = false;

  std::mutex mutex_;
  std::condition_variable work_;   // for the writer
  std::condition_variable spare_;  // for the preparer
  LogQueue queue_;
  std::optional<Height> to_forget_;
  bool stopping_ = false;
  bool failed_ = false;
  // A spare may become `ready` during a write. The writer hands it to the log before the next one.
  enum class Spare : std::uint8_t { none, wanted, ready, handed_over } spare_state_ = Spare::none;
  std::string spare_path_;
  std::uint64_t spare_bytes_ = 0;
  std::uint64_t grown_ = 0;         // bytes written to the log since it took the last spare
  std::uint64_t grown_wanted_ = 0;  // the preparer waits until grown_ reaches this

  std::thread writer_;
  std::thread preparer_;
};

}  // namespace paxledger::storage
