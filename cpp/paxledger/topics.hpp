// Topics, their groups, subscribers and workers. They may outlive their client, and then throw
// ClosedError.
#pragma once

#include <functional>

#include "paxledger/coordination.hpp"
#include "paxledger/history.hpp"

#pragma GCC visibility push(default)
namespace paxledger {

// In a group it is this member's until it is acknowledged, released, rejected or destroyed. For a
// named subscriber, ack() moves the place behind it. Otherwise its functions do nothing.
struct Message {
  std::string value;
  std::uint64_t revision = 0;   // its number, which rises along the topic
  std::uint64_t attempt = 1;    // how often its group has given it out
  std::optional<Lock> claim{};  // in a group; it serves as a guard
  std::string topic{};          // its name
  struct Place;
  std::shared_ptr<const Place> place{};  // of a named subscriber

  // With `keep_in_outage`: whether the claim is not held now, but may be again after the outage.
  [[nodiscard]] bool in_doubt() const;

  // The functions below throw LockLost.
  void ack();
  // Acknowledges it, and answers Topic::request(). It needs a group. A reply above 2,016 KiB throws
  // TooLarge, and makes the message dead.
  void reply(std::string_view answer);
  // Sets it aside as dead.
  void reject(std::string_view error);
  // Starts the time limit again; by default with SubscribeOptions::ack_within.
  void extend(std::optional<std::chrono::duration<double>> time = {});
  // Redelivers the message after the delay, by default the backoff. After the last attempt, the
  // message is dead instead.
  void release(std::optional<std::chrono::duration<double>> delay = {},
               std::string_view error = {});
};

// One thread reads it; any may close it. Closing or destroying it gives its messages back, or
// stores the place of its subscriber.
class Subscription {
 public:
  // The next message; nothing if none comes in time.
  std::optional<Message> next(std::optional<std::chrono::duration<double>> timeout = {});
  // Returns as soon as there are any.
  std::vector<Message> fetch(std::size_t count,
                             std::optional<std::chrono::duration<double>> timeout = {});
  // Throws LockLost if some were no longer held; the others are acknowledged then.
  void ack(const std::vector<Message>& messages);
  // Gives back those that are still held, without counting the attempt.
  void give_back(const std::vector<Message>& messages);
  void close();

 private:
  friend ClientState;
  friend class Topic;
  struct State;
  explicit Subscription(std::shared_ptr<State> state) : state_(std::move(state)) {}
  std::shared_ptr<State> state_;
};

// The delay after a failure doubles from the first to the longest.
struct Backoff {
  std::chrono::duration<double> first{};
  std::chrono::duration<double> longest = first;
};

struct SubscribeOptions {
  // Share the messages with its other members, and leave out those that it has acknowledged.
  std::optional<std::string> group{};
  // Leave out the present messages; for a group, if it does not exist yet.
  bool only_new = false;
  // The messages of a member that has crashed go to another after this time.
  std::chrono::duration<double> ttl = std::chrono::seconds(10);
  // The rest needs a group.
  std::optional<std::uint32_t> max_attempts{};  // then a message is dead
  Backoff backoff{};
  std::optional<std::chrono::duration<double>> ack_within{};  // else the attempt has failed
  // Keep messages while no node answers. They are held again if their lease has not expired.
  bool keep_in_outage = false;
  // `since` and `subscriber` exclude a group. Begin after this moment, also with messages that are
  // no longer kept. "all" gives all messages that the history or the topic still has.
  std::optional<Moment> since{};
  // Continue at the stored place of this name, which one reader has at a time. `since` and
  // `only_new` apply if it does not exist yet.
  std::optional<std::string> subscriber{};
};

// Where a subscriber begins; by default with the messages that are kept.
struct Start {
  std::optional<Moment> since{};
  bool only_new = false;
};

struct RequestOptions {
  std::optional<std::chrono::duration<double>> timeout = std::chrono::seconds(30);  // or for ever
  // The group that replies. With it, a failure is reported although other groups are not done.
  std::optional<std::string> group{};
  bool unguarded = false;  // as in WriteOptions
};

// The options mean the same as in SubscribeOptions, but have safe defaults.
struct WorkOptions {
  std::string group;
  std::uint32_t concurrency = 1;  // threads
  bool only_new = false;
  std::chrono::duration<double> ttl = std::chrono::seconds(10);
  std::optional<std::uint32_t> max_attempts = 5;
  Backoff backoff{std::chrono::seconds(1), std::chrono::seconds(60)};
  // After this time, another thread takes further jobs. The message stays with its handler.
  std::optional<std::chrono::duration<double>> ack_within{};
  // Asked often. Let it read a flag that your handler of SIGTERM sets.
  std::function<bool()> stop{};
  std::optional<std::chrono::duration<double>> idle{};  // stop after it, if no job is left
  bool keep_in_outage = true;
  // Gets a sentence when a handler hangs, or the worker cannot work. By default it is printed to
  // standard error.
  std::function<void(const std::string&)> warn{};
};

struct PublishOptions {
  std::chrono::duration<double> delay{};
  // Drops the message if one with this id was published within that one's `id_ttl`.
  std::string id{};
  std::chrono::duration<double> id_ttl = std::chrono::seconds(120);
  std::optional<std::chrono::duration<double>> timeout{};
  bool unguarded = false;  // as in WriteOptions; not in a transaction
};

// Without any rule, a topic keeps all messages.
struct Retention {
  std::optional<std::uint64_t> count{};  // newest messages to keep; at times a sixteenth more
  std::optional<std::chrono::duration<double>> age{};  // of each later one
  bool until_acked = false;                            // by every group
  // That of a new topic, which excludes the rules above. It keeps each message until all groups and
  // named subscribers have acknowledged it, and then for as long as there is room.
  bool is_default = false;
};

struct DeadMessage {
  std::string value;
  std::uint64_t revision = 0;
  std::uint64_t attempt = 0;
  std::string error;
};

// A message that was published with a delay, and is not due yet.
struct DelayedMessage {
  std::string value;
  std::uint64_t revision = 0;  // the revision that the publish returned
  std::chrono::duration<double> due_in{};
  std::uint64_t place = 0;  // lets Topic::cancel() skip the search
};

struct GroupStatus {
  std::uint64_t backlog = 0;  // not given out yet
  std::uint64_t waiting = 0;  // those, and the ones that came back
  std::uint64_t held = 0;
  std::uint64_t delayed = 0;  // wait for their next attempt
  std::uint64_t dead = 0;
  std::optional<std::chrono::duration<double>> oldest_age{};  // of those that are not dead
  bool is_blocked = false;  // It gets no new messages, because too many have failed.
};

struct SubscriberStatus {
  // Whether the pruning of the history is about to reach its next message, or has passed it.
  // That is unknown while the nodes cannot read their history, as on full disks.
  enum class Pruning : std::uint8_t { safe, near, overtaken, unknown };

  std::uint64_t place = 0;   // The subscriber gets the messages with a higher revision.
  std::uint64_t lag = 0;     // those of them that the topic keeps
  bool is_lag_exact = true;  // If not, further ones are only in the history.
  std::optional<std::chrono::duration<double>> age{};  // of its next message
  std::string holder;                                  // "host:pid" of its reader, if it has one
  std::uint64_t waiting = 0;                           // further readers
  Pruning pruning = Pruning::safe;
};

struct TopicStatus {
  std::uint64_t messages = 0;
  std::uint64_t delayed = 0;  // not due yet
  Retention retention;
  std::map<std::string, GroupStatus> groups;
  std::map<std::string, SubscriberStatus> subscribers{};
  std::uint64_t bytes = 0;  // of the kept messages
  std::uint64_t lost = 0;   // messages that the retention has deleted before a group was done
};

// Convert between a value and the 1 to 1,000 frames that a ZeroMQ program sends or receives.
[[nodiscard]] std::string encode_frames(const std::vector<std::string>& frames);
[[nodiscard]] std::vector<std::string> decode_frames(std::string_view value);

// Publishes messages in their order, and waits for the cluster only when it is some MiB ahead. It
// stops at the first failure: from then on each call throws, and Exception::written says how many
// messages were published. Client::close waits for its messages, and throws a failure that nobody
// has seen. One thread uses it at a time.
class Publisher {
 public:
  void publish(std::string_view value);
  // Waits for all messages, and returns how many it has published since it was made.
  std::uint64_t flush();

 private:
  friend class Topic;
  struct State;
  explicit Publisher(std::shared_ptr<State> state) : state_(std::move(state)) {}
  std::shared_ptr<State> state_;
};

class Topic {
 public:
  // Adds a message of up to 64 MiB, once, and returns its revision.
  std::uint64_t publish(std::string_view value, const PublishOptions& options = {}) const;
  std::uint64_t publish(std::string_view value, std::chrono::duration<double> timeout) const;
  // In their order, and without an id. Not atomic: an exception says how many were written.
  void publish_many(const std::vector<std::string>& values,
                    const PublishOptions& options = {}) const;
  // The options apply to each message, and exclude an id.
  [[nodiscard]] Publisher publisher(const PublishOptions& options = {}) const;
  [[nodiscard]] Subscription subscribe(const SubscribeOptions& options = {}) const;
  // A return acknowledges the message, and an exception retries it; DataLimit uses up no attempt.
  // Once it must stop, it waits for the handlers that run.
  void work(const std::function<void(Message&)>& handler, const WorkOptions& options) const;

  // As work(), and the result of the handler is the reply.
  void serve(const std::function<std::string(Message&)>& handler, const WorkOptions& options) const;
  // Publishes a message, and returns its reply. Throws ReplyTimeout, RequestFailed, RequestDropped.
  std::string request(std::string_view value, const RequestOptions& options = {}) const;
  // The same for a message that was published earlier, while the history has its reply.
  [[nodiscard]] std::string reply_to(std::uint64_t request,
                                     const RequestOptions& options = {}) const;

  // Both return whether they have changed anything.
  bool add_subscriber(std::string_view subscriber, const Start& start = {}) const;
  bool remove_subscriber(std::string_view subscriber) const;
  // Moves its place in either direction, also while it reads. Throws NotFound.
  void rewind_subscriber(std::string_view subscriber, const Start& start = {}) const;
  [[nodiscard]] std::map<std::string, SubscriberStatus> subscribers() const;

  // Both return whether they have changed anything.
  bool add_group(std::string_view group, bool only_new = false) const;
  bool remove_group(std::string_view group) const;
  // The group gets the messages from this one on, again if it has had them.
  void rewind(std::string_view group, std::uint64_t to = 0) const;
  [[nodiscard]] std::map<std::string, GroupStatus> groups() const;

  [[nodiscard]] std::vector<DeadMessage> dead(std::string_view group) const;
  // Both apply to one dead letter or to all, and return how many they have changed.
  std::uint64_t retry_dead(std::string_view group,
                           std::optional<std::uint64_t> revision = {}) const;
  std::uint64_t drop_dead(std::string_view group, std::optional<std::uint64_t> revision = {}) const;

  // Returns them with the soonest first.
  [[nodiscard]] std::vector<DelayedMessage> delayed() const;
  // Both delete a delayed message, and return false if it is not delayed any more.
  bool cancel(const DelayedMessage& message) const;
  bool cancel(std::uint64_t revision) const;
  // Deletes all messages that are neither held nor dead, also delayed ones. Returns how many.
  std::uint64_t purge() const;

  // Throws BadRequest if a count or an age would replace `until_acked`; retain({}) ends that rule.
  void retain(const Retention& retention) const;
  [[nodiscard]] std::uint64_t count() const;
  // Deletes its messages, its groups, its subscribers and its retention.
  void remove() const;

 private:
  friend class Client;
  struct State;
  explicit Topic(std::shared_ptr<State> state) : state_(std::move(state)) {}
  std::shared_ptr<State> state_;
};

}  // namespace paxledger
#pragma GCC visibility pop
