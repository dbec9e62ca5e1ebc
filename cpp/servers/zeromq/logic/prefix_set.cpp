#include "servers/zeromq/logic/prefix_set.hpp"

#include <algorithm>

namespace paxledger::zeromq {

bool PrefixSet::add(std::string_view prefix) {
  if (prefixes_.emplace(prefix).second) bytes_ += prefix.size();
  return prefixes_.size() <= kCountMax && bytes_ <= kBytesMax;
}

void PrefixSet::remove(std::string_view prefix) {
  const auto found = prefixes_.find(prefix);
  if (found == prefixes_.end()) return;
  bytes_ -= prefix.size();
  prefixes_.erase(found);
}

// Every prefix of the frame sorts before it. If its nearest predecessor is not one of them, a match
// can only lie in the part that the two have in common.
bool PrefixSet::matches(std::string_view first_frame) const {
  for (;;) {
    const auto above = prefixes_.upper_bound(first_frame);
    if (above == prefixes_.begin()) return false;
    const std::string_view nearest = *std::prev(above);
    const auto common =
        static_cast<std::size_t>(std::ranges::mismatch(nearest, first_frame).in1 - nearest.begin());
    if (common == nearest.size()) return true;
    first_frame = first_frame.substr(0, common);
  }
}

}  // namespace paxledger::zeromq
