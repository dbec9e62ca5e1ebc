// Lists of words, and the word that somebody meant to type.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/text.hpp"

namespace paxledger::arguments {

using Words = std::vector<std::string>;

[[nodiscard]] std::string join(const Words& words, std::string_view separator);

// Returns the known words that are the fewest typing errors away, or that begin with `typed`. The
// result is empty if none is close.
[[nodiscard]] Words closest(std::string_view typed, const Words& known);

// Returns ". Did you mean 'a' or 'b'?", or an empty string if there are no candidates.
[[nodiscard]] std::string did_you_mean(const Words& candidates);

}  // namespace paxledger::arguments
