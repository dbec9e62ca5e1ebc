// The first step of `prune`: it has the leader move the kept messages out of the blocks that are to
// go (disk/upkeep/messages/carrier.hpp). The command that prunes stops at the oldest kept message.
#pragma once

#include <chrono>
#include <string>

#include "tools/cli/connection.hpp"

namespace paxledger::cli {

// Waits until no block below `first` has a kept message. Returns why it has given up, or else an
// empty text. Errors: unauthorized.
[[nodiscard]] Result<std::string> carry_kept_messages(Connection& connection, Height first,
                                                      std::chrono::steady_clock::time_point until);

}  // namespace paxledger::cli
