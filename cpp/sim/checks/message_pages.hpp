// Compares the messages that a node gives to a client with the list of messages. Each function
// returns what is wrong, or nothing.
#pragma once

#include <string>
#include <string_view>

#include "core/kv/runs/message_page.hpp"
#include "sim/checks/message_list.hpp"

namespace paxledger::sim {

// The page has only messages that the query wants, with their bytes. Up to its end, it lacks none
// that is still kept; and none at all, if the query also reads the history.
[[nodiscard]] std::string compare_messages(const MessageList& messages,
                                           const kv::MessageQuery& query, std::string_view page);

// The page of a take has only messages of that take, with their bytes.
[[nodiscard]] std::string compare_taken(const MessageList& messages, const kv::Take::Taken& taken);

}  // namespace paxledger::sim
