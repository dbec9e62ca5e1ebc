// How many voters a cluster can lose. Counting the healthy ones is not enough, because those that
// remain may not reach each other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "operations/health/node_report.hpp"

namespace paxledger::health {

// Tells whether one of `voters` has working links to enough others to form `quorum` with them.
// A link works unless one of its ends reports the other as unheard, or the loss of large packets.
[[nodiscard]] bool can_elect(const std::vector<std::uint32_t>& voters, std::size_t quorum,
                             const NodeReports& reports);

// Returns how many of `voters` may fail, whichever they are, so that the others can still elect.
[[nodiscard]] std::size_t count_reserve(std::vector<std::uint32_t> voters, std::size_t quorum,
                                        const NodeReports& reports);

}  // namespace paxledger::health
