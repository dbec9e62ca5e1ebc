// Corrects a choice of a far node that chance or a failure has made (docs/decisions/0099).
//
// The client times the question who leads at its node. If the answer comes within kDistanceSlack,
// no node can be much nearer. Otherwise the survey compares the other nodes with it, one by one
// (distance.hpp).
//
// Invariants:
//  1. The client moves only to a node that knows a leader, that is of the same cluster, and that is
//     clearly nearer.
//  2. A survey tries each endpoint at most once, and none that is down, suspect or avoided.
//  3. A survey that has missed a node is repeated, less and less often. A complete one is not.
#pragma once

#include <bitset>
#include <cstddef>
#include <optional>

#include "base/prng.hpp"
#include "client/transport/dispatch/distance.hpp"
#include "client/transport/dispatch/links.hpp"

namespace paxledger::client {

class NearnessSurvey {
 public:
  // Plans a survey soon. One that is under way does not replace it.
  void plan(Clock::time_point now);
  // Plans the repetition of a survey that is due, in case it misses a node or cannot begin.
  void plan_repeat(Clock::time_point now);
  void cancel();
  // Returns kNever if no survey is planned.
  [[nodiscard]] Clock::time_point due_at() const { return due_at_; }

  void begin(std::size_t present);
  [[nodiscard]] SearchStep take_present(const DistanceSample& sample);
  [[nodiscard]] SearchStep take_candidate(const DistanceSample& sample, bool is_same_cluster);
  // Draws the candidate, so that the clients of a far node spread over the near ones.
  [[nodiscard]] std::optional<std::size_t> next_candidate(const Links& links, Prng& prng,
                                                          Clock::time_point now);

 private:
  // The survey under way.
  struct Survey {
    std::optional<std::size_t> candidate;
    std::bitset<kEndpointsMax> tried;
    std::bitset<kEndpointsMax> measured;      // the nodes that have turned out to be no nearer
    int samples = 0;                          // of the candidate, or at first of the present node
    Duration to_present = Duration::max();    // the shortest round trip
    Duration to_candidate = Duration::max();  // the shortest round trip
  };

  Clock::time_point due_at_ = kNever;
  int repeats_ = 0;  // since plan()
  Survey survey_;
};

}  // namespace paxledger::client
