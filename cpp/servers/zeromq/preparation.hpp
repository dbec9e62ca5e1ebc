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

// Replaces the provisional retention (topic_edits.hpp) if the topic has a group. The client that
// adds a group does that too, unless it is of version 0.6.0, or fails in between. Returns whether
// the retention is still provisional. It blocks.
[[nodiscard]] Result<bool> review_retention(client::Client& client, const std::string& topic);

}  // namespace paxledger::zeromq
