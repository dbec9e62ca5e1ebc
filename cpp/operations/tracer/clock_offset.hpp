// Translates the times of another machine into those of this one.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace paxledger::tracer {

// A node reads its clock between a request and its answer, so each exchange bounds the offset of
// that clock. The estimate is the offset within all bounds that is closest to zero. It is thus
// exactly zero for a node of this machine, and for any other it is off by less than a round trip.
class ClockOffset {
 public:
  void observe(Timestamp asked, Timestamp there, Timestamp answered) {
    const std::int64_t least = difference(there, answered);
    const std::int64_t most = std::max(least, difference(there, asked));
    const bool has_jumped = least > most_us_ || most < least_us_;
    least_us_ = has_jumped ? least : std::max(least_us_, least);
    most_us_ = has_jumped ? most : std::min(most_us_, most);
  }

  [[nodiscard]] Timestamp to_local(Timestamp there) const {
    const auto offset_us = std::clamp<std::int64_t>(0, least_us_, most_us_);
    return Timestamp(there.microseconds() - static_cast<std::uint64_t>(offset_us));
  }

 private:
  static std::int64_t difference(Timestamp a, Timestamp b) {
    return static_cast<std::int64_t>(a.microseconds() - b.microseconds());
  }

  std::int64_t least_us_ = INT64_MIN;  // by which the other clock is ahead
  std::int64_t most_us_ = INT64_MAX;
};

}  // namespace paxledger::tracer
