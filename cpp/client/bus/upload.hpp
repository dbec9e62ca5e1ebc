// Sends the parts of a message that does not fit into one command
// (core/kv/topics/large_messages.hpp).
#pragma once

#include "base/async.hpp"
#include "client/transport/client.hpp"

namespace paxledger::client {

// Tells whether a message of this size is sent in parts.
[[nodiscard]] bool needs_upload(std::size_t bytes);

// Returns the manifest, which the caller then publishes with Publication::is_large. Parts that no
// message adopts expire. `topic` is TopicKeys::prefix. The deadline applies to each part.
Async<Result<std::string>> upload_parts(Client& client, std::string topic, SharedBytes value,
                                        CallOptions call);

}  // namespace paxledger::client
