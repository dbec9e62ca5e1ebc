// Records that wait to be written to the log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "network/wire/log/log_record.hpp"

namespace paxledger::storage {

// The next write of the log: the records as one frame, which makes the tickets up to `highest`
// durable, then the trim.
struct LogWork {
  std::vector<paxos::DurableRecord> records;
  Ticket highest;  // 0: nothing was submitted
  std::size_t bytes = 0;
  std::optional<Height> trim_to;
};

// Group commit: submissions that arrive during a write share the next one.
//
// Invariants:
//  1. Submissions stay in order, and each stays whole.
//  2. Trims rise.
// Not thread-safe.
class LogQueue {
 public:
  // Precondition: tickets rise.
  void submit(Ticket ticket, std::vector<paxos::DurableRecord> records);
  // Blocks up to `blocks_through` are synced. False if that was known before.
  bool trim(Height blocks_through);

  [[nodiscard]] bool empty() const { return submissions_.empty() && !trim_wanted_; }
  [[nodiscard]] std::size_t submissions() const { return submissions_.size(); }
  // Takes submissions up to either limit but at least one if there is one, and the trim.
  [[nodiscard]] LogWork take(std::size_t bytes_max, std::size_t count_max = SIZE_MAX);

 private:
  struct Submission {
    Ticket ticket;
    std::vector<paxos::DurableRecord> records;
    std::size_t bytes = 0;
  };
  std::vector<Submission> submissions_;
  Height trim_to_;
  bool trim_wanted_ = false;
};

// About the encoded size.
[[nodiscard]] std::size_t bytes_of(const std::vector<paxos::DurableRecord>& records);

}  // namespace paxledger::storage
