// Topics and their groups. Precondition of all: recipes::check_name() accepts the names.
#pragma once

#include "client/coordination/locks.hpp"
#include "client/keys/attempt.hpp"

namespace paxledger::client {

// Messages that share a command. Send one batch after the other, and they keep their order.
class MessageBatch {
 public:
  // False if it must wait for the next batch. An empty one takes any message.
  [[nodiscard]] bool add(const kv::Publication& message);
  [[nodiscard]] std::size_t size() const { return count_; }
  // The revision of the outcome is the number of the last message. Afterwards it is empty.
  // Precondition: it is not.
  void send(Client& client, const CallOptions& call, Client::Callback done);

 private:
  std::string list_;
  std::size_t count_ = 0;
};

struct DeadMessage {
  Revision number;
  SharedBytes value;
  std::uint64_t attempt = 0;
  std::string error;
};
struct DeadPage {
  std::vector<DeadMessage> messages;
  Revision next;  // 0 at the end
};

class Topic {
 public:
  using Action = kv::EditTopic::Action;

  explicit Topic(std::string_view name) : keys_(name) {}

  // The revision of the outcome is the number of the message. It sets Publication::topic.
  void publish(Client& client, kv::Publication message, const CallOptions& call,
               Client::Callback done) const;
  void retain(Client& client, const kv::Retention& retention, Client::Callback done) const;
  // Outcome::count is the number of groups or dead messages that it has changed.
  void edit_group(Client& client, std::string_view group, const kv::EditTopic::Edit& edit,
                  const Client::Callback& done, std::uint64_t count = 0) const;
  void dead(Client& client, std::string_view group, Revision from,
            const Done<DeadPage>& done) const;
  // A watch whose changes are the messages, with their revisions.
  [[nodiscard]] WatchQuery messages(bool skips_old) const;

  [[nodiscard]] const std::string& prefix() const { return keys_.prefix; }
  // To count the messages, and to delete the topic.
  [[nodiscard]] kv::KeyRange message_keys() const { return keys_.messages(); }
  [[nodiscard]] kv::KeyRange all_keys() const { return kv::KeyRange::of_prefix(keys_.prefix); }

 private:
  kv::TopicKeys keys_;
};

// The topics whose keys begin with `prefix`, after those in `found`. The deadline is for each page.
void list_topics(Client& client, const std::string& prefix, const CallOptions& call,
                 const Done<kv::TopicPage>& done, std::size_t pages_max = SIZE_MAX,
                 kv::TopicPage found = {});
// Seconds, by the clock of this machine.
[[nodiscard]] std::optional<double> oldest_age_of(const kv::GroupStatus& group);

}  // namespace paxledger::client
