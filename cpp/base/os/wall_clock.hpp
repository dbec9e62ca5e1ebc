// The wall clock. It may jump, so a timeout uses a monotonic clock instead.
#pragma once

#include <chrono>

#include "base/time.hpp"

namespace paxledger::os {

[[nodiscard]] Timestamp wall_now();

// Converts a time for the calendar and the arithmetic of <chrono>.
[[nodiscard]] inline std::chrono::system_clock::time_point to_time_point(Timestamp time) {
  return std::chrono::system_clock::time_point(std::chrono::microseconds(time.microseconds()));
}

}  // namespace paxledger::os
