// Scans and proofs that could be answered, but would hold the event loop for too long.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "base/state_hasher.hpp"
#include "core/engine/io.hpp"

namespace paxledger::engine {

// The cost of such a read depends on the shape of a tree, and is known only afterwards. The steps
// of a replica with the same `now` share a budget. Once that is spent, reads wait here in the order
// of their arrival, and the caller sends its heartbeats and serves other requests in between.
//
// Invariant: reads at one instant cost at most kWorkMax, and one read more.
class ReadBacklog {
 public:
  // In steps from one node of a tree to the next: some milliseconds.
  static constexpr std::uint64_t kWorkMax = 50'000;

  struct Waiting {
    ClientRead read;
    Instant expires;
    bool has_checkpoint = false;  // of a proof: the newest verified one is recent enough
  };

  [[nodiscard]] std::size_t size() const { return waiting_.size(); }
  // Whether a new read must wait.
  [[nodiscard]] bool is_busy(Instant now) const { return !waiting_.empty() || is_spent(now); }
  void add(Waiting waiting) {
    no_expiry_before_ = std::min(no_expiry_before_, waiting.expires);
    waiting_.push_back(std::move(waiting));
  }
  // For a read that spent the budget and is not done: it is the next one.
  void put_back(Waiting waiting) {
    no_expiry_before_ = std::min(no_expiry_before_, waiting.expires);
    waiting_.push_front(std::move(waiting));
  }
  void charge(std::uint64_t work, Instant now) {
    work_ = (now == worked_at_ ? work_ : 0) + work;
    worked_at_ = now;
  }

  // The next read, if there is budget for it.
  [[nodiscard]] std::optional<Waiting> next(Instant now) {
    if (waiting_.empty() || is_spent(now)) return std::nullopt;
    Waiting first = std::move(waiting_.front());
    waiting_.pop_front();
    return first;
  }
  // When next() gives something.
  [[nodiscard]] Instant next_deadline() const {
    return waiting_.empty() ? Instant::never() : worked_at_ + std::chrono::microseconds(1);
  }
  [[nodiscard]] std::vector<ClientRead> take_expired(Instant now) {
    std::vector<ClientRead> expired;
    if (now < no_expiry_before_) return expired;
    no_expiry_before_ = Instant::never();
    for (Waiting& each : std::exchange(waiting_, {})) {
      if (each.expires <= now) {
        expired.push_back(std::move(each.read));
      } else {
        add(std::move(each));
      }
    }
    return expired;
  }

  // No exploration spends the budget.
  void hash_into(StateHasher& hasher) const {
    hasher.add(waiting_.size());
    for (const Waiting& each : waiting_) hasher.add(each.read.request, each.expires);
  }

 private:
  [[nodiscard]] bool is_spent(Instant now) const { return now == worked_at_ && work_ >= kWorkMax; }

  std::deque<Waiting> waiting_;
  Instant no_expiry_before_ = Instant::never();
  Instant worked_at_;
  std::uint64_t work_ = 0;  // at that instant
};

}  // namespace paxledger::engine
