// Publishes many messages to one topic, in their order, with several batches under way.
//
// Each batch runs only if the one before it has succeeded (kv::Append::after). So a change of the
// leader cannot reorder them, and none passes one that has failed. A batch that came too early is
// sent again with those behind it, once those before it are confirmed. A large message is a batch
// of its own, which is sent when its parts are stored.
//
// Invariants:
//  1. The topic has got the first messages of the stream, without a hole, and each one once.
//  2. Those are the `written_` ones. Only a failure with an unknown outcome may leave further ones.
//  3. After a failure, nothing more is sent.
#pragma once

#include <deque>

#include "client/bus/message_batch.hpp"
#include "client/transport/background.hpp"

namespace paxledger::client {

// Thread-safe, and no call blocks. Make it with std::make_shared. It may outlive its client, and
// lasts while it has batches under way. Callbacks run under the lock of the Background.
class PublishStream : public std::enable_shared_from_this<PublishStream> {
 public:
  static constexpr std::size_t kBatchesUnderWayMax = 4;

  struct Settings {
    std::string topic;  // TopicKeys::prefix
    std::uint64_t delay_ms = 0;
    CallOptions call;  // The deadline applies to each command.
    std::vector<Guard> guards;
    // A batch that is not full is sent whenever none is under way. Otherwise it waits for flush().
    bool is_eager = false;
  };

  PublishStream(Client& client, Settings settings);

  // Copies a message. Returns false if the caller must call when_room() before it adds more. A
  // message that check_message() refuses fails the stream, once those before it are written.
  [[nodiscard]] bool add(std::string_view value);
  // Sends the last batch, even if it is not full.
  void flush();

  // All three end with the failure of the stream, if it has one.
  void when_room(Client::Callback done);
  // Flushes, and waits for all messages that were added before.
  void when_written(Client::Callback done);
  // Waits until no message is left, including those that are added meanwhile.
  void when_idle(Client::Callback done);

  // Returns the number of messages that the cluster has confirmed.
  [[nodiscard]] std::uint64_t written() const;

 private:
  struct Batch {
    MessageBatch messages;
    SharedBytes large;               // a message whose parts are not stored yet
    std::string manifest;            // of that message, once they are
    std::optional<Outcome> outcome;  // of its command in this round
    bool is_closed = false;
    bool is_uploading = false;
  };
  struct Waiter {
    std::function<bool()> is_ready;
    Client::Callback done;
  };

  Batch& open_batch();
  [[nodiscard]] bool has_room() const;
  // Does all that is possible now.
  void advance();
  // Each of these returns whether it has done anything.
  [[nodiscard]] bool confirm_first();
  [[nodiscard]] bool send_next();
  [[nodiscard]] bool wake_waiter();
  void upload(const std::shared_ptr<Batch>& batch, Client& client);
  void fail(Outcome failure);

  const std::shared_ptr<Background> background_;
  const Settings settings_;

  std::deque<std::shared_ptr<Batch>> batches_;  // those that are not confirmed
  std::size_t sent_ = 0;                        // the first ones, which were sent in this round
  std::uint64_t round_ = 0;                     // Answers of earlier rounds do not count.
  std::shared_ptr<const WriteOrder> last_sent_;
  MessageBatch spare_;  // Reusing its memory saves the page faults of new memory.
  std::uint64_t added_ = 0;
  std::uint64_t written_ = 0;
  std::optional<Error> refused_;  // why add() has refused the message after all batches
  std::optional<Outcome> failure_;
  std::vector<Waiter> waiters_;
  bool is_advancing_ = false;
};

}  // namespace paxledger::client
