// The state of a client's choice of its node (dispatcher_moves.cpp, dispatcher_nearness.cpp).
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "client/transport/client.hpp"

namespace paxledger::client {

// Round trips that differ by no more than this count as equal.
inline constexpr Duration kDistanceSlack = std::chrono::milliseconds(2);

// Whether a node is about as near as another, or nearer. A busy node takes a little longer at the
// same distance.
[[nodiscard]] inline bool is_no_further(Duration round_trip, Duration other) {
  return round_trip <= other + other / 4 + kDistanceSlack;
}

// Whether the answer to the question who leads names a node. Nodes before 0.5 refuse the question,
// but every refusal names the leader too.
[[nodiscard]] inline bool names_the_leader(const wire::ValueReply& reply) {
  const bool is_serving = reply.code == ErrorCode::ok || reply.code == ErrorCode::bad_request ||
                          reply.code == ErrorCode::unauthorized;
  return is_serving && reply.leader != kNobody;
}

// The first connection. The node that was drawn has a head start over the first of the order.
struct Race {
  std::size_t drawn = 0;
  std::size_t rival = 0;
  Clock::time_point rival_starts_at = kNever;
  bool has_rival_started = false;
};

// Decides when a client searches for a nearer node.
struct Survey {
  Clock::time_point at = kNever;
  int repeats = 0;  // since it was planned
};

// Decides when a client searches for the leader.
struct Demand {
  Clock::time_point since;
  std::size_t requests = 0;  // that were completed since then, and needed the leader
  Clock::time_point next_search;
  int failed_searches = 0;  // in a row
};

// Endpoints are indices into Options::endpoints. One question is open at a time.
struct Move {
  enum class Goal : std::uint8_t { leader, nearer_node };

  Goal goal = Goal::leader;
  std::size_t from = 0;
  NodeId leader;                  // as `from` has named it
  std::optional<std::size_t> to;  // the candidate
  std::bitset<kEndpointsMax> tried;
  std::bitset<kEndpointsMax> measured;  // the candidates that have turned out to be no nearer

  std::uint64_t question = 0;
  std::size_t asked = 0;
  Clock::time_point asked_at;
  int samples = 0;
  // The shortest round trips.
  Duration to_present = Duration::max();
  Duration to_candidate = Duration::max();

  bool is_draining = false;  // Nothing more is sent to `from`.
  Clock::time_point until;   // The wait for the answer, or for the drain, ends then.
};

}  // namespace paxledger::client
