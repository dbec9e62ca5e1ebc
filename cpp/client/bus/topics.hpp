// Publishes messages, and manages topics and their consumer groups. member.hpp consumes messages.
//
// All functions expect names that recipes::check_name() accepts.
#pragma once

#include "client/bus/message_batch.hpp"
#include "client/coordination/locks.hpp"
#include "client/keys/attempt.hpp"

namespace paxledger::client {

struct DeadMessage {
  Revision number;
  SharedBytes value;
  std::uint64_t attempt = 0;
  std::string error;
};
// Reads a key `dead/N`. The value of the message stays empty.
[[nodiscard]] DeadMessage dead_message_of(const kv::Entry& mark);
struct DeadPage {
  std::vector<DeadMessage> messages;
  Revision next;  // 0 at the end
};

// A message that was published with a delay, and is not due yet.
struct DelayedMessage {
  Revision number;        // the revision that the publish returned
  std::uint64_t due = 0;  // on the clock of its topic; it lets Topic::cancel() skip the search
  std::uint64_t left_ms = 0;
  SharedBytes value;
};
struct DelayedPage {
  std::vector<DelayedMessage> messages;
  std::string next;  // empty at the end
};

class Topic {
 public:
  using Action = kv::EditTopic::Action;

  explicit Topic(std::string_view name) : keys_(name) {}

  // The revision of the outcome is the number of the message. It sets Publication::topic. Calls at
  // the same time may share a command (publish_joiner.hpp). For a large message, the deadline
  // applies to each part. publish_stream.hpp publishes many messages in their order.
  void publish(Client& client, kv::Publication message, const CallOptions& call,
               Client::Callback done, const std::vector<Guard>& guards = {}) const;
  // retain() and edit_group() send the bare commands. topic_edits.hpp has them with their checks.
  void retain(Client& client, const kv::Retention& retention, Client::Callback done) const;
  // Outcome::count is the number of groups or dead messages that it has changed.
  void edit_group(Client& client, std::string_view group, const kv::EditTopic::Edit& edit,
                  const Client::Callback& done) const;
  // Reads one page of a group's dead letters, from the message with the number `from` on.
  void dead(Client& client, std::string_view group, Revision from,
            const Done<DeadPage>& done) const;
  // Outcome::count is the number of kept messages.
  void count(Client& client, const CallOptions& call, const Client::Callback& done) const;
  // Deletes the messages that are neither held nor dead, and the delayed ones if `numbers` begins
  // at 0. Outcome::count is their number, also after an error.
  void purge(Client& client, const Client::Callback& done,
             kv::NumberRange numbers = {Revision(0), Revision(UINT64_MAX)}) const;
  // Reads one page of the delayed messages, the soonest first. `from` is empty, or `next` of a
  // page.
  void delayed(Client& client, std::string from, const Done<DelayedPage>& done) const;
  // Deletes a delayed message. Outcome::count is 0 if it was not delayed any more, and else 1.
  // If `due` is 0, it searches the keys of all delayed messages.
  void cancel(Client& client, Revision number, std::uint64_t due,
              const Client::Callback& done) const;
  // Deletes the topic with its groups, subscribers and replies. Outcome::count is the number of
  // keys.
  void remove(Client& client, const CallOptions& call, const Client::Callback& done) const;

  [[nodiscard]] const std::string& prefix() const { return keys_.prefix; }
  // Subscribers and replies are outside of this range.
  [[nodiscard]] kv::KeyRange all_keys() const { return kv::KeyRange::of_prefix(keys_.prefix); }

 private:
  kv::TopicKeys keys_;
};

// Returns what the keys of a topic's replies begin with (replies.hpp).
[[nodiscard]] std::string reply_prefix_of(std::string_view topic);

// Lists the topics whose keys begin with `prefix`. The deadline applies to each page.
void list_topics(Client& client, const std::string& prefix, const CallOptions& call,
                 const Done<kv::TopicPage>& done, std::size_t pages_max = SIZE_MAX);
// Returns the age of the group's oldest message in seconds, by the clock of this machine.
[[nodiscard]] std::optional<double> oldest_age_of(const kv::GroupStatus& group);

}  // namespace paxledger::client
