// The writes of Futures that are under way, and the failures that nobody has read. It is not
// installed.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <exception>
#include <map>
#include <memory>
#include <mutex>
#include <thread>

namespace paxledger {

// Thread-safe. Each write ends within its timeout, so the waits are bounded.
class PendingWrites {
 public:
  using Ticket = std::uint64_t;
  struct Failure {
    std::exception_ptr error;
    std::shared_ptr<const std::atomic<bool>> is_seen;
  };

  [[nodiscard]] Ticket begin();
  // `failure.error` is null after a success.
  void end(Ticket ticket, Failure failure);

  // Both wait only for the writes that have begun before the call.
  void await_all();
  void await_those_of(std::thread::id thread);

  // Returns the first failure that nobody has read, or null. It forgets all failures.
  [[nodiscard]] std::exception_ptr take_unseen_failure();

 private:
  std::mutex mutex_;  // guards what follows
  std::condition_variable ended_;
  Ticket last_ = 0;
  std::map<Ticket, std::thread::id> running_;
  std::deque<Failure> failures_;
};

}  // namespace paxledger
