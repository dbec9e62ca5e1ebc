// The sentence of the verdict that says what needs attention.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operations/health/health.hpp"

namespace paxledger::health {

// Returns "node 1" or "nodes 1, 2".
[[nodiscard]] std::string node_list(const std::vector<std::uint32_t>& nodes);

// Sorts `health.attention`, the worst first, and writes `health.advice`.
void advise(Health& health, bool has_answers);

// Returns `health.summary()`. The problems of the message bus are long, so if it has one among
// several, each problem gets a line of its own.
[[nodiscard]] std::string summary_lines(const Health& health);

}  // namespace paxledger::health
