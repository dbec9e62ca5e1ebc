// Shares a limit of bytes among the entries of a front.
//
// An entry has room while its backlog is smaller than what all backlogs leave of the limit. So one
// whose topic is full stops at half, and the others go on. Each may always have kBytesMin, and it
// exceeds its share by one read, or by one large message.
#pragma once

#include <algorithm>
#include <cstdint>

namespace paxledger::zeromq {

struct BacklogSum {
  std::uint64_t bytes = 0;
  std::uint64_t limit = 0;
};

class Backlog {
 public:
  static constexpr std::uint64_t kBytesMin = std::uint64_t{1} << 20;

  explicit Backlog(BacklogSum& sum) : sum_(&sum) {}
  Backlog(const Backlog&) = delete;
  Backlog& operator=(const Backlog&) = delete;
  ~Backlog() { sum_->bytes -= bytes_; }

  // Call it also when the limit or other backlogs may have changed. A full backlog has room again
  // only when that is enough for many senders, so that none starves.
  void set(std::uint64_t bytes) {
    sum_->bytes = sum_->bytes - bytes_ + bytes;
    bytes_ = bytes;
    const std::uint64_t share =
        std::max(kBytesMin, sum_->limit - std::min(sum_->limit, sum_->bytes));
    is_full_ = bytes >= (is_full_ ? share - std::min(share / 4, 8 * kBytesMin) : share);
  }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  [[nodiscard]] bool is_full() const { return is_full_; }

 private:
  BacklogSum* sum_;
  std::uint64_t bytes_ = 0;
  bool is_full_ = false;
};

}  // namespace paxledger::zeromq
