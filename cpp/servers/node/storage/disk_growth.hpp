// How fast the history on disk grows.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>

#include "base/time.hpp"

namespace paxledger::node {

struct DiskUse {
  std::uint64_t plain_bytes = 0;  // of the block files, before compression
  std::uint64_t block_bytes = 0;  // as they are stored
  std::uint64_t index_bytes = 0;  // of the segments of the history
  std::uint64_t free_bytes = 0;   // of the file system
};

// Estimates the growth from the samples of one day. It follows the size before compression, which
// does not jump when a file is compressed, and scales it by the present ratio of stored bytes.
class DiskGrowth {
 public:
  // What a node fetches while it catches up was not written just now.
  void add(Instant now, const DiskUse& use, bool catches_up = false) {
    constexpr auto kInterval = std::chrono::minutes(10);
    if (catches_up && use.plain_bytes > use_.plain_bytes) {
      for (Sample& sample : samples_) sample.plain_bytes += use.plain_bytes - use_.plain_bytes;
    }
    if (samples_.empty() || now - samples_.back().time >= kInterval) {
      samples_.push_back({now, use.plain_bytes});
    }
    while (samples_.size() > 1 && now - samples_[1].time >= kDay) samples_.pop_front();
    now_ = now;
    use_ = use;
  }
  // Forgets the samples. Call it after a pruning, which says nothing about future growth.
  void restart() { samples_.clear(); }

  // Returns 0 in the first hour: a short burst is no rate.
  [[nodiscard]] std::uint64_t bytes_per_day() const {
    if (samples_.empty() || use_.plain_bytes <= samples_.front().plain_bytes) return 0;
    const std::chrono::duration<double> observed = now_ - samples_.front().time;
    if (observed < std::chrono::hours(1)) return 0;
    const double days = observed / kDay;
    const auto grown = static_cast<double>(use_.plain_bytes - samples_.front().plain_bytes);
    const auto stored = static_cast<double>(use_.block_bytes + use_.index_bytes);
    return static_cast<std::uint64_t>(grown * stored / static_cast<double>(use_.plain_bytes) /
                                      days);
  }

 private:
  static constexpr std::chrono::hours kDay{24};
  struct Sample {
    Instant time;
    std::uint64_t plain_bytes = 0;
  };
  std::deque<Sample> samples_;
  Instant now_;
  DiskUse use_;
};

}  // namespace paxledger::node
