// Leads a busy client to the leader, where nothing must be forwarded (docs/decisions/0099).
//
// After many writes or linearizable reads, the client asks its node who leads. If that is another
// node, the search finds its endpoint, and compares the distances of the two (distance.hpp).
//
// Invariants:
//  1. The client moves only to a node that both itself and the present node call the leader, that
//     is of the same cluster, and that is no further away.
//  2. A search tries each endpoint at most once, and none that is suspect or avoided.
//  3. The pause between two searches doubles while they fail, up to a limit.
#pragma once

#include <bitset>
#include <cstddef>
#include <optional>

#include "client/transport/dispatch/distance.hpp"
#include "client/transport/dispatch/links.hpp"

namespace paxledger::client {

class LeaderSearch {
 public:
  struct Candidate {
    std::optional<std::size_t> endpoint;
    bool is_leader_avoided = false;  // The search has failed, and `endpoint` must not be asked.
  };

  // Counts a completed request. Returns whether a search is due.
  [[nodiscard]] bool count(const Request& request, Clock::time_point now);

  void begin(std::size_t present);
  [[nodiscard]] SearchStep take_present(const DistanceSample& sample);
  [[nodiscard]] SearchStep take_candidate(const DistanceSample& sample, bool is_same_cluster);
  [[nodiscard]] Candidate next_candidate(const Links& links, Clock::time_point now);
  // Begins the pause before the next search.
  void end(bool has_failed, Clock::time_point now);
  // The client has moved, so earlier failures say nothing any more.
  void forget_failures() { failures_ = 0; }

 private:
  // The search under way.
  struct Search {
    NodeId leader;  // as the present node has named it
    std::bitset<kEndpointsMax> tried;
    int samples = 0;                          // of the leader's distance
    Duration to_present = Duration::max();    // the shortest round trip
    Duration to_candidate = Duration::max();  // the shortest round trip
  };

  Clock::time_point counted_since_;
  std::size_t requests_ = 0;  // that were completed since then, and needed the leader
  Clock::time_point paused_until_;
  int failures_ = 0;  // in a row
  Search search_;
};

}  // namespace paxledger::client
