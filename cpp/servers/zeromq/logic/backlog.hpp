// The bytes that an entry has read, and that the cluster has not confirmed.
//
// The entries of a front share a limit. One may read while its backlog is smaller than what is left
// of that. So an entry whose topic is full stops at half, and the others go on. Each may always
// have kBytesMin, and it exceeds its share by one read, or by one large message.
#pragma once

#include <algorithm>
#include <cstddef>

namespace paxledger::zeromq {

struct BacklogSum {
  static constexpr std::size_t kBytesMax = std::size_t{64} << 20;

  std::size_t bytes = 0;
  std::size_t limit = kBytesMax;
};

class Backlog {
 public:
  static constexpr std::size_t kBytesMin = std::size_t{1} << 20;

  explicit Backlog(BacklogSum& sum) : sum_(&sum) {}

  void add(std::size_t bytes) {
    bytes_ += bytes;
    sum_->bytes += bytes;
    if (bytes_ >= share()) is_full_ = true;
  }
  void remove(std::size_t bytes) {
    bytes_ -= bytes;
    sum_->bytes -= bytes;
    review();
  }
  // Reading continues only when there is room for many senders, so that none starves.
  void review() {
    if (bytes_ <= share() / 4 * 3) is_full_ = false;
  }
  [[nodiscard]] bool is_full() const { return is_full_; }

 private:
  [[nodiscard]] std::size_t share() const {
    return std::max(kBytesMin, sum_->limit - std::min(sum_->limit, sum_->bytes));
  }

  BacklogSum* sum_;
  std::size_t bytes_ = 0;
  bool is_full_ = false;
};

}  // namespace paxledger::zeromq
