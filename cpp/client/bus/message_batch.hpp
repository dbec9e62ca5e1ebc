// Messages that share one kv::Append.
#pragma once

#include "client/keys/writes.hpp"
#include "core/kv/topics/large_messages.hpp"

namespace paxledger::client {

// Checks a message, without copying it. Errors: too_large, bad_request.
[[nodiscard]] Result<void> check_message(const kv::Publication& message);
// Tells whether the message is sent in parts (upload.hpp). One with a delay never is.
[[nodiscard]] bool is_sent_in_parts(const kv::Publication& message);

class MessageBatch {
 public:
  // Returns false if the message must wait for the next batch. An empty batch takes any message.
  [[nodiscard]] bool add(const kv::Publication& message);
  // Removes all messages, and keeps the memory.
  void clear() { writer_.clear(); }
  // Moves the first half of the messages into the result. Precondition: size() > 1.
  [[nodiscard]] MessageBatch take_first_half();

  [[nodiscard]] std::size_t size() const { return writer_.count(); }
  [[nodiscard]] std::size_t bytes() const { return writer_.size(); }
  [[nodiscard]] const kv::AppendWriter& writer() const { return writer_; }

  // Sends the batch, which must not be empty. The revision of the outcome is the number of the last
  // message. Client::append_after() describes `previous` and the result.
  std::shared_ptr<const WriteOrder> send(Client& client, const CallOptions& call,
                                         Client::Callback done,
                                         const std::vector<Guard>& guards = {},
                                         std::shared_ptr<const WriteOrder> previous = {}) const;

 private:
  kv::AppendWriter writer_;
};

}  // namespace paxledger::client
