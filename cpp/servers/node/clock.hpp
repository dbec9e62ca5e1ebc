// The monotonic clock and the random numbers of the daemon.
#pragma once

#include <cstdint>

#include "base/time.hpp"

namespace paxledger::node {

// Returns the time since the machine started. It never falls within a process.
[[nodiscard]] Instant monotonic_now();

// Draws from the system's source of randomness, so the result differs in every process.
[[nodiscard]] std::uint64_t random_number();

}  // namespace paxledger::node
