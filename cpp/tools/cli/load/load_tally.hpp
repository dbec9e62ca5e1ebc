// Counts the requests of a load and their latency. Reads no clock: time is an argument.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

// How long requests took. Memory is bounded, because latencies are rounded up to three digits.
class Latencies {
 public:
  void add(Duration latency);

  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] Duration mean() const;
  // Returns the smallest latency that at least the share `fraction` (0 … 1) of all requests did not
  // exceed; 0 if there are none.
  [[nodiscard]] Duration percentile(double fraction) const;

 private:
  std::map<std::uint64_t, std::uint64_t> counts_;  // by microseconds
  std::uint64_t count_ = 0;
};

// The requests that were outstanding at any moment of the measured time, also those that started
// in the warm-up. So an outage never looks like idle time.
//
// Invariant: begun == completed + failed() + unfinished, at every moment.
struct LoadCounts {
  std::uint64_t begun = 0;
  std::uint64_t completed = 0;                // `not found` is an answer, too
  std::map<ErrorCode, std::uint64_t> errors;  // of those that failed
  std::uint64_t unfinished = 0;               // still under way
  Duration oldest{0};                         // how long the oldest unfinished one has waited
  [[nodiscard]] std::uint64_t failed() const;
};

// A report while the load runs.
struct LoadProgress {
  bool warm_up = false;  // the counts are those of the warm-up; they start again after it
  Duration elapsed{0};   // since the beginning of the warm-up
  std::uint64_t completed_since = 0;  // since the last report
  Duration slowest_since{0};          // the highest latency since the last report
  LoadCounts counts;                  // so far
};

struct LoadResult {
  Duration measured{0};
  LoadCounts counts;
  std::uint64_t completed_late = 0;  // of counts.completed: after the measured time
  LoadCounts warm_up;                // what ended in the warm-up; nothing of it is measured
  // Covers failed requests too. An unfinished request counts with the time that it has waited.
  Latencies latency;

  // Returns the rate of the requests that completed within the measured time.
  [[nodiscard]] double per_second() const;
  // Tells whether no request failed or remained unfinished, including the warm-up.
  [[nodiscard]] bool all_completed() const;
  // Returns `ok` only if every request completed, `timeout` if one timed out or did not finish, and
  // otherwise the code of the most frequent error.
  [[nodiscard]] ExitCode exit_code() const;
};

// Not thread-safe.
class LoadTally {
 public:
  // An index names a request that is under way. It is used again after that request's end.
  using RequestIndex = std::size_t;

  // The warm-up lasts from `begin` to `measured_from`, the measured time from there to `end`.
  LoadTally(Instant begin, Instant measured_from, Instant end);

  // Counts a new request. Its latency counts from `due`.
  [[nodiscard]] RequestIndex begin(Instant due);
  void end(RequestIndex index, Instant now, ErrorCode code);

  [[nodiscard]] std::size_t under_way() const { return requests_.size() - free_.size(); }

  // `now` never falls from call to call, here and above.
  [[nodiscard]] LoadProgress progress(Instant now);
  // Returns the final counts. Requests that are under way at `now` count as unfinished.
  [[nodiscard]] LoadResult result(Instant now) const;

 private:
  struct Request {
    bool under_way = false;
    Instant due;
  };
  void check_invariants() const;
  [[nodiscard]] LoadCounts counts_at(Instant now, const LoadCounts& ended) const;

  const Instant begin_;
  const Instant measured_from_;
  const Instant end_;
  std::vector<Request> requests_;
  std::vector<RequestIndex> free_;
  // `unfinished` and `oldest` stay 0 in these two; counts_at() computes them.
  LoadCounts warm_up_;
  LoadCounts measured_;
  std::uint64_t completed_late_ = 0;
  Latencies latency_;
  struct Since {
    std::uint64_t completed = 0;
    Duration slowest{0};
  };
  Since warm_up_since_;
  Since measured_since_;
};

}  // namespace paxledger::cli
