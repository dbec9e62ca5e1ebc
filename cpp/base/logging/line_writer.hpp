// Writes lines to a descriptor in a thread of its own, because its reader may stop reading.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <thread>

namespace paxledger::logging {

// Guarantees:
//  1. write() never waits for the descriptor. Lines keep their order.
//  2. While kQueuedBytesMax wait, further lines are dropped. Fatal lines have a reserve beyond
//  that.
//  3. dropped() counts each line that was dropped, or that the descriptor refused with an error.
// Thread-safe. Its thread takes no signals.
class LineWriter {
 public:
  static constexpr std::size_t kQueuedBytesMax = std::size_t{256} << 10;
  static constexpr std::size_t kFatalReserveBytes = std::size_t{64} << 10;

  enum class Kind : std::uint8_t { ordinary, fatal };

  // Once the descriptor has caught up, the thread calls `after_gap` with the number of lines that
  // are missing since its last call. That function may call write().
  LineWriter(int descriptor, std::function<void(std::uint64_t)> after_gap);
  // Waits until all lines are written.
  ~LineWriter();
  LineWriter(const LineWriter&) = delete;
  LineWriter& operator=(const LineWriter&) = delete;

  // The line must include its end.
  void write(std::string line, Kind kind = Kind::ordinary);
  // Waits for the lines of all earlier calls. Returns false once a line takes longer than
  // `timeout`.
  bool flush(std::chrono::milliseconds timeout);
  [[nodiscard]] std::uint64_t dropped() const { return dropped_; }

 private:
  void run();
  bool take(std::string& line);
  // Returns whether no further line waits.
  bool finish(const std::string& line);

  const int descriptor_;
  const std::function<void(std::uint64_t)> after_gap_;
  std::atomic<std::uint64_t> dropped_ = 0;

  std::mutex mutex_;
  std::condition_variable has_work_;
  std::condition_variable has_finished_;
  std::deque<std::string> queue_;
  std::size_t queued_bytes_ = 0;  // includes the line that is being written
  std::uint64_t accepted_ = 0;
  std::uint64_t finished_ = 0;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace paxledger::logging
