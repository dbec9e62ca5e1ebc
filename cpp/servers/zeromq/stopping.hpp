// Ends entries so that their programs lose as little as ZeroMQ allows. The loop keeps turning
// meanwhile, and so serves all other entries.
#pragma once

#include <span>

#include "servers/zeromq/entry.hpp"

namespace paxledger::zeromq {

// Turns the loop until `is_done`, or until the deadline. No task of the loop may call it.
void run_until(net::Loop& loop, const std::function<bool()>& is_done, Instant deadline);

// Lets the senders finish, then the readers, and closes the journals. That takes at most 7 s.
void stop_entries(net::Loop& loop, std::span<const std::unique_ptr<Entry>> entries);

}  // namespace paxledger::zeromq
