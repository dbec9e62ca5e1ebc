// What a front does in the cluster before it stores the first message.
#pragma once

#include <vector>

#include "client/transport/client.hpp"
#include "network/config/zeromq_settings.hpp"

namespace paxledger::zeromq {

// Gives the topic a retention if it is new, and creates the groups and subscribers that the entries
// name for it. That also shows whether the front may write. It blocks, and may be repeated.
// Errors: those of the cluster; the message names an entry.
[[nodiscard]] Result<void> prepare_topic(client::Client& client, const std::string& topic,
                                         const std::vector<config::ZeromqEntry>& entries);

}  // namespace paxledger::zeromq
