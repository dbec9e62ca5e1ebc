// Which lines two texts have in common.
#pragma once

#include <cstddef>
#include <vector>

#include "undo/value_diff/text_lines.hpp"

namespace paxledger::value_diff {

struct LinePair {
  std::size_t before = 0;
  std::size_t after = 0;
};

// Pairs of equal lines, rising on both sides. They are as many as possible, unless finding them
// takes too long. Then only those at the beginning and the end are paired.
[[nodiscard]] std::vector<LinePair> common_lines(const TextLines& before, const TextLines& after);

}  // namespace paxledger::value_diff
