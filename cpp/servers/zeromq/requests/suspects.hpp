// Finds the requests that kill their workers, without blaming one that a program has never read.
//
// The front cannot see what a program has read. A worker that ends after each job has its next one
// in its socket by then, and a worker with many requests may have died of any. So the end of a
// worker uses up an attempt only if it had that request *alone*, and had no reason to end: the
// request was the only one that it ever got, or was on trial.
//
// Any other end gives the worker's oldest request a *strike*, and so does each failed attempt. With
// two strikes, a request is *on trial*. It is sent when its worker has outlived its last reply for
// a while, and the worker then gets no other for the same while. That time doubles with each
// strike, so it soon exceeds what a program needs to end, and what the request needs to kill it.
#pragma once

#include <algorithm>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "servers/zeromq/logic/recent_map.hpp"

namespace paxledger::zeromq {

class Suspects {
 public:
  void add_strike(Revision request) {
    strikes_.put(request, strikes_.take(request).value_or(0) + 1);
  }
  void forget(Revision request) { strikes_.take(request); }

  // Returns that time if the request is on trial. The first attempt is 1.
  [[nodiscard]] std::optional<Duration> trial_time(Revision request, std::uint64_t attempt) {
    const std::uint64_t* const own = strikes_.find(request);
    const std::uint64_t strikes = (own != nullptr ? *own : 0) + attempt - 1;
    if (strikes < kStrikesForTrial) return std::nullopt;
    return std::chrono::seconds(1U << std::min(strikes - kStrikesForTrial, kDoublingsMax));
  }

 private:
  static constexpr std::uint64_t kStrikesForTrial = 2;
  static constexpr std::uint64_t kDoublingsMax = 20;

  RecentMap<Revision, std::uint64_t> strikes_{std::size_t{1} << 20};  // beside the attempts
};

}  // namespace paxledger::zeromq
