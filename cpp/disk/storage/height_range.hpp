// Consecutive heights.
#pragma once

#include <algorithm>
#include <string>

#include "base/ids.hpp"

namespace paxledger::storage {

inline constexpr Height kHeightMax{UINT64_MAX / 2};

// Precondition: the height is above 0.
[[nodiscard]] constexpr Height height_below(Height height) {
  return Height(height.value() - 1);
}

// Both ends belong to the range.
struct HeightRange {
  Height first{1};
  Height last{0};

  [[nodiscard]] bool empty() const { return last < first; }
  [[nodiscard]] std::uint64_t count() const {
    return empty() ? 0 : last.value() - first.value() + 1;
  }
  [[nodiscard]] bool contains(Height height) const { return first <= height && height <= last; }
  [[nodiscard]] HeightRange within(const HeightRange& other) const {
    return {std::max(first, other.first), std::min(last, other.last)};
  }
  [[nodiscard]] HeightRange from(Height lowest) const { return {std::max(first, lowest), last}; }
  [[nodiscard]] bool overlaps(const HeightRange& other) const { return !within(other).empty(); }
  [[nodiscard]] std::string text() const {
    return std::to_string(first.value()) + " to " + std::to_string(last.value());
  }
  auto operator<=>(const HeightRange&) const = default;
};

}  // namespace paxledger::storage
