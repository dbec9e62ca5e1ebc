// Reads messages one by one: a feed (feed.hpp), perhaps at the place of a named subscriber
// (subscriber.hpp). Python, the C++ library and the command line read through this.
#pragma once

#include "client/bus/feed.hpp"
#include "client/bus/subscriber.hpp"

namespace paxledger::client {

struct SubscriptionQuery {
  std::string topic;
  bool is_prefix = false;
  // The subscription begins after this moment; kv::Moment() is now. Without one, it begins with the
  // messages that are kept. A subscriber that exists continues at its place instead.
  std::optional<kv::Moment> since;
  std::optional<std::string> subscriber;  // cannot be combined with `is_prefix`
  std::uint64_t ttl_ms = 10'000;          // of the subscriber's lock
};

// Thread-safe. Only wait() blocks. Dropping it closes it.
class Subscription : public std::enable_shared_from_this<Subscription> {
 public:
  struct Delivery : FeedMessage {
    std::uint64_t round = 0;                 // Subscriber::Position::round
    std::shared_ptr<const FeedBatch> batch;  // owns the bytes
  };

  // Errors: bad_request (a name, the time to live, or a subscriber of a prefix).
  static Result<std::shared_ptr<Subscription>> open(Client& client, SubscriptionQuery query,
                                                    const CallOptions& call = {});

  // Calls `done` once no later message can be missed. That does not wait for the lock of a
  // subscriber: take() has nothing while another reader has it. Further calls wait for the first.
  void start(const Client::Callback& done);
  // Returns the next message, or nothing if none has arrived. An error is final: those of
  // Feed::take() and of Subscriber::position().
  [[nodiscard]] Result<std::optional<Delivery>> take();
  // Calls `ready` once, when take() may have something. Use it after take() has returned nothing.
  void when_ready(std::function<void()> ready);
  // Like take(), but blocks. Returns nothing if the time is up first.
  [[nodiscard]] Result<std::optional<Delivery>> wait(std::optional<Duration> timeout);

  // Moves the subscriber's place behind this message, and so behind all earlier ones. It is stored
  // within 100 ms. After a rewind, this does nothing for the messages from before. Without a
  // subscriber it never does anything. Errors: those of Subscriber::position().
  [[nodiscard]] Result<void> ack(Revision number, std::uint64_t round);
  // Stores the last acknowledged place. Call it, and wait for `done`, before the client closes.
  void close(const Client::Callback& done);

  // Only open() calls this.
  Subscription(Client& client, SubscriptionQuery query, const CallOptions& call);

 private:
  // Returns whether messages may be delivered. It replaces the feed when a new round has begun.
  [[nodiscard]] Result<bool> follow_subscriber();
  [[nodiscard]] bool has_message() const { return batch_ && next_ < batch_->messages.size(); }
  void pass_if_acknowledged();

  const std::shared_ptr<Background> background_;
  const SubscriptionQuery query_;
  const CallOptions call_;
  std::shared_ptr<Subscriber> subscriber_;
  std::shared_ptr<Feed> feed_;
  std::vector<Client::Callback> start_waiters_;
  std::optional<Outcome> start_outcome_;

  Subscriber::Position position_;
  std::shared_ptr<const FeedBatch> batch_;
  std::size_t next_ = 0;   // the index in `batch_` of the message that take() returns next
  Revision delivered_;     // the number of the last message of this round that take() has returned
  Revision acknowledged_;  // the highest number of an ack() in this round
  bool awaits_feed_ = false;
  bool awaits_subscriber_ = false;
  Waiters waiters_;
};

}  // namespace paxledger::client
