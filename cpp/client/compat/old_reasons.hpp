// Nodes before 0.3, and results of cluster version 2, say only in a sentence why a request failed.
#pragma once

#include "network/wire/client/client_messages.hpp"

namespace paxledger::client {

// Gives a failure the reason that its sentence stands for, if it has none.
void add_old_reason(wire::ValueReply& failure, bool is_write);

}  // namespace paxledger::client
