// Sends the parts of a message that does not fit into one command
// (core/kv/topics/large_messages.hpp).
#pragma once

#include "base/async.hpp"
#include "client/transport/client.hpp"

namespace paxledger::client {

// Tells whether a message of this size is sent in parts.
[[nodiscard]] bool needs_upload(std::size_t bytes);

// A large message on its way. Only one call may use it at a time.
struct Upload {
  // `its_topic` is TopicKeys::prefix. Precondition: the value has 1 to kv::kMessageBytesMax bytes.
  Upload(std::string its_topic, SharedBytes its_value);

  // The caller publishes this with Publication::is_large. Precondition: all parts are stored.
  [[nodiscard]] std::string manifest() const;

  std::string topic;
  SharedBytes value;
  std::vector<Revision> parts;  // their numbers; 0 for one that is not stored yet
};

// Stores the parts that are missing, several at a time. The deadline applies to each part. After an
// error, another call continues.
Async<Result<void>> store_parts(Client& client, std::shared_ptr<Upload> upload, CallOptions call);

// Stores all parts, and returns the manifest. After an error, it discards those that it has stored.
Async<Result<std::string>> upload_parts(Client& client, std::string topic, SharedBytes value,
                                        CallOptions call);

// Frees the parts of a manifest, unless a message has adopted them. It waits for nothing. If it
// fails, the parts expire.
void discard_parts(Client& client, std::string_view topic, std::string_view manifest);

}  // namespace paxledger::client
