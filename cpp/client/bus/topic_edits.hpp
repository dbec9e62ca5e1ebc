// Changes of a topic's retention and groups, with the checks that keep them from losing messages.
// Python, the C++ library, the command line and the ZeroMQ front all use these. Topic (topics.hpp)
// sends the bare commands.
#pragma once

#include "client/bus/topics.hpp"

namespace paxledger::client {

// Replaces the retention. Errors: bad_request, if a count or an age would replace `until_acked`, or
// if `is_default` comes with another rule.
void change_retention(Client& client, const Topic& topic, const kv::Retention& retention,
                      const Client::Callback& done);

// As Topic::edit_group(). Errors: bad_request, for a rewind to a number in the future.
void change_group(Client& client, const Topic& topic, std::string_view group,
                  const kv::EditTopic::Edit& edit, const Client::Callback& done);

}  // namespace paxledger::client
