// What a front does in the cluster before it stores the first message.
#pragma once

#include <vector>

#include "client/transport/client.hpp"
#include "network/config/zeromq_settings.hpp"

namespace paxledger::zeromq {

// Creates the groups and subscribers that the entries name for the topic, and marks a new topic as
// transient (core/kv/topics/finished.hpp). That also shows whether the front may write. It blocks,
// and may be repeated.
// Errors: those of the cluster; the message names an entry.
[[nodiscard]] Result<void> prepare_topic(client::Client& client, const std::string& topic,
                                         const std::vector<config::ZeromqEntry>& entries);

}  // namespace paxledger::zeromq
