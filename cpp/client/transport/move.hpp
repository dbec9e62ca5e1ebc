// The state of a client's move to the leader (dispatcher_moves.cpp).
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "client/transport/client.hpp"

namespace paxledger::client {

// Decides when a client searches for the leader.
struct Demand {
  Clock::time_point since;
  std::size_t requests = 0;  // that were completed since then, and needed the leader
  Clock::time_point next_search;
  int failed_searches = 0;  // in a row
};

// Endpoints are indices into Options::endpoints. One question is open at a time.
struct Move {
  std::size_t from = 0;
  NodeId leader;                  // as `from` has named it
  std::optional<std::size_t> to;  // It may be the leader's endpoint.
  std::bitset<kEndpointsMax> tried;

  std::uint64_t question = 0;
  std::size_t asked = 0;
  Clock::time_point asked_at;
  int samples = 0;
  // The shortest round trips.
  Duration to_present = Duration::max();
  Duration to_leader = Duration::max();

  bool is_draining = false;  // Nothing more is sent to `from`.
  Clock::time_point until;   // The wait for the answer, or for the drain, ends then.
};

}  // namespace paxledger::client
