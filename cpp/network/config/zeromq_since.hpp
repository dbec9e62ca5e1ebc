// The value of an entry's `since` that is no duration.
#pragma once

#include "base/time.hpp"

namespace paxledger::config {

// ZeromqEntry::since has this for `since: all`.
inline constexpr Duration kZeromqSinceAll = Duration::max();

}  // namespace paxledger::config
