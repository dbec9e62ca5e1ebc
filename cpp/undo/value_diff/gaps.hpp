// Leaves the lines out of a diff that are far from any change.
#pragma once

#include <vector>

#include "undo/value_diff/value_diff.hpp"

namespace paxledger::value_diff {

// A gap says where the next line is: "12 equal lines, then in spec.template".
[[nodiscard]] std::vector<Line> with_gaps(const std::vector<Line>& lines);

}  // namespace paxledger::value_diff
