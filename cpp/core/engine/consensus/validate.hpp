// Checks of messages from peers.
#pragma once

#include "base/ids.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::engine {

// Whether a correct node could have sent `message`. Refuses what would do lasting harm if a faulty
// peer sent it: rounds and slots that leave no room for higher ones, and reports whose next part
// never comes. Does not detect wrong but possible values.
// `highest_round`: the highest that this node has seen.
[[nodiscard]] bool is_valid(const paxos::Message& message, NodeId from, Round highest_round);

}  // namespace paxledger::engine
