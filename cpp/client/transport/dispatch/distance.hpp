// What the two searches for a better node share (LeaderSearch, NearnessSurvey).
//
// Both compare the client's present node with one candidate at a time. They ask the two in turns
// who leads, and the quickest answer of each is its distance.
#pragma once

#include <cstdint>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace paxledger::client {

// Round trips that differ by no more than this count as equal.
inline constexpr Duration kDistanceSlack = std::chrono::milliseconds(2);

// Whether a node is about as near as another, or nearer. A busy node takes a little longer at the
// same distance.
[[nodiscard]] inline bool is_no_further(Duration round_trip, Duration other) {
  return round_trip <= other + other / 4 + kDistanceSlack;
}

// One answer to the question who leads.
struct DistanceSample {
  NodeId node;              // the node that has answered
  NodeId leader = kNobody;  // kNobody if the node knows none, or does not serve
  Duration round_trip{};
};

// What a search does after a sample.
enum class SearchStep : std::uint8_t {
  ask_present,
  ask_candidate,  // or choose the first one
  next_candidate,
  move,     // to the candidate
  stay,     // No move is needed, or none is possible now.
  give_up,  // The search has failed.
};

}  // namespace paxledger::client
