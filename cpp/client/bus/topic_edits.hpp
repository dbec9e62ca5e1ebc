// Changes of a topic's retention and groups, with the checks that keep them from losing messages.
// Python, the C++ library, the command line and the ZeroMQ front all use these. Topic (topics.hpp)
// sends the bare commands.
//
// A *provisional* retention is a count that no user has chosen. It bounds a topic that has no
// group, and the first group replaces it with `until_acked`. The key `provisional` marks it, and
// has the same value as the key `retention`. So the mark is void once the retention differs.
#pragma once

#include "client/bus/topics.hpp"
#include "client/transport/async_calls.hpp"

namespace paxledger::client {

// Replaces the retention. Errors: bad_request, if a count or an age would replace `until_acked`.
void change_retention(Client& client, const Topic& topic, const kv::Retention& retention,
                      const Client::Callback& done);

// As Topic::edit_group(). Errors: bad_request, for a rewind to a number in the future.
void change_group(Client& client, const Topic& topic, std::string_view group,
                  const kv::EditTopic::Edit& edit, const Client::Callback& done);

// Does nothing if the topic has a retention or a group.
void set_provisional_retention(Client& client, const Topic& topic, std::uint64_t keep,
                               const Client::Callback& done);

// Replaces a provisional retention if the topic has a group. Returns whether the topic still has a
// provisional retention.
Async<Result<bool>> review_provisional_retention(AsyncCalls calls, kv::TopicKeys topic,
                                                 CallOptions call);

}  // namespace paxledger::client
