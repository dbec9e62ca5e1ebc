// Decides which commands store the messages of one entry, each exactly once and in their order.
//
// A session makes a command take effect at most once, but it ends with a long outage or a crash. A
// change of the leader can also reorder the commands that are under way. So the cluster has a
// *counter* key with the number of messages of this queue's journal that are stored. Each batch
// raises it, on the condition that it counts exactly the messages before the batch. A copy of a
// stored batch, and a batch that comes too early, then have no effect and return the counter. After
// any failure, the queue simply sends its batches again.
//
// The counter can be ahead of the queue, and inside a batch, if a command of a crashed front has
// taken effect late. It is behind after a restore, or after messages were lost to damage. The first
// unconfirmed batch then has the lower count as its condition.
//
// The counter also has the revision of the last stored command, which gives the numbers of that
// command's messages. So a batch whose numbers somebody waits for is never followed by another one
// until it is confirmed.
//
// A large message is a batch of its own. Its command has the manifest, so it waits until the owner
// of the queue has stored the parts (client/bus/upload.hpp).
//
// Invariants:
//  1. The batches have the messages after the first `confirmed_`.
//  2. A batch that was sent may be split, but never grows.
//  3. No command that was ever sent begins after an unconfirmed message with a callback.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "client/bus/message_batch.hpp"

namespace paxledger::zeromq {

class PublishQueue {
 public:
  using Stored = std::function<void(Revision number)>;

  static constexpr std::size_t kBatchesUnderWayMax = 4;

  // Names one sending of a batch.
  struct Attempt {
    std::uint64_t end = 0;  // the counter after the batch
  };
  struct Command {
    Attempt attempt;
    std::string body;  // of a kv::Append
  };
  // The counter as a command has left or found it. A missing key counts 0.
  struct Counter {
    std::uint64_t count = 0;
    Revision revision;
  };

  // All queues that ever have this `id` must get the same message at each index.
  PublishQueue(std::string_view topic, std::uint64_t id);

  // `stored` may be empty; callbacks run in the order of the values.
  // Precondition: !client::needs_upload(value.size()).
  void add(std::string_view value, Instant now, Stored stored = {});
  void add_large(SharedBytes value, Instant now, Stored stored = {});

  // Lets the next message have this index, unless that lies before end(). Precondition: empty().
  void skip_to(std::uint64_t index);

  // Returns the large message that is the next to be sent, if it has no manifest. Else it is empty.
  [[nodiscard]] SharedBytes awaited_upload() const;
  // Does nothing if that message is confirmed meanwhile.
  void set_manifest(const SharedBytes& value, std::string_view manifest);
  // The cluster has lost a part of that attempt's message. Call it before on_answer(). Returns the
  // manifest, whose other parts the caller must discard, or "" if there is none.
  [[nodiscard]] std::string forget_manifest(const Attempt& attempt);

  // Returns the next command to send now, if there is one.
  [[nodiscard]] std::optional<Command> next();
  // Reads the counter from the result of a command. Returns nothing if that is malformed.
  [[nodiscard]] static std::optional<Counter> counter_in(const Attempt& attempt,
                                                         std::string_view value, Revision revision);
  // Every command must end here, without a counter if it has failed.
  void on_answer(const Attempt& attempt, const std::optional<Counter>& counter);
  // Halves the first batch, for a cluster that lacks room for all of it. Returns false if it has
  // only one message, or if a command is under way.
  bool split_first();

  [[nodiscard]] bool empty() const { return batches_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::uint64_t confirmed() const { return confirmed_; }
  // Returns the index of the next message.
  [[nodiscard]] std::uint64_t end() const { return end_; }
  // Precondition: !empty().
  [[nodiscard]] Instant oldest() const { return batches_.front().since; }
  [[nodiscard]] std::string counter_key() const;
  [[nodiscard]] static std::string counter_value(std::uint64_t count);
  [[nodiscard]] static std::uint64_t parse_counter(std::string_view value);

 private:
  struct Batch {
    client::MessageBatch messages;  // empty while a large message has no manifest
    SharedBytes large;
    std::string manifest;
    std::size_t count = 0;
    std::size_t bytes = 0;                                  // its share of `bytes_`
    std::vector<std::pair<std::size_t, Stored>> callbacks;  // with the index of the message
    Instant since;
    bool is_closed = false;  // The batch is full, or was sent.
  };

  [[nodiscard]] std::string transaction_of(std::uint64_t begin, std::uint64_t end) const;
  [[nodiscard]] bool may_send_next() const;
  Batch& open_batch(Instant now);
  // Counts the message that the last batch has just got.
  void count_added(std::size_t bytes, Stored stored);
  void halve_first();
  void confirm(const Counter& counter);

  const std::string topic_;
  const std::string topic_prefix_;
  const std::uint64_t id_;

  std::deque<Batch> batches_;
  std::vector<client::MessageBatch> spares_;  // Reusing them saves the page faults of new memory.
  std::size_t bytes_ = 0;
  std::uint64_t confirmed_ = 0;  // messages
  std::uint64_t end_ = 0;
  std::uint64_t counted_ = 0;  // the counter as it was last seen, but at most `confirmed_`
  std::size_t sent_ = 0;       // the first batches, which were sent in this round
  std::size_t under_way_ = 0;
  bool must_resend_ = false;  // A new round begins when no command is under way.
  bool is_retrying_ = false;  // One batch is sent at a time, until one is confirmed.
};

}  // namespace paxledger::zeromq
