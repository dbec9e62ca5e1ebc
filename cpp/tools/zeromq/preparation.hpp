// What a front does in the cluster before it stores the first message.
#pragma once

#include <vector>

#include "client/transport/client.hpp"
#include "network/config/zeromq_settings.hpp"

namespace paxledger::zeromq {

// Gives each new topic a retention, and creates the groups and subscribers of the entries. That
// also shows whether the front may write. It blocks, and may be repeated. Errors: those of the
// cluster; the message names the entry.
[[nodiscard]] Result<void> prepare_topics(client::Client& client,
                                          const std::vector<config::ZeromqEntry>& entries);

// Returns the cluster's revision, by a linearizable read of the topic. It blocks.
[[nodiscard]] Result<Revision> read_revision(client::Client& client, std::string_view topic);

}  // namespace paxledger::zeromq
