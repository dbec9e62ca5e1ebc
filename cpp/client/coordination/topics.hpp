// Topics and their groups. Precondition of all: recipes::check_name() accepts the names.
#pragma once

#include "client/coordination/locks.hpp"
#include "client/keys/attempt.hpp"
#include "recipes/group.hpp"

namespace paxledger::client {

// Use it with one client.
class Topic {
 public:
  explicit Topic(std::string_view name) : keys_(name) {}

  // The revision of the outcome is that of the message.
  void publish(Client& client, std::string_view value, const CallOptions& call,
               Client::Callback done) const;
  void retain(Client& client, const recipes::Retention& retention, Client::Callback done) const;
  // A watch whose changes are the messages, with their revisions.
  [[nodiscard]] WatchQuery messages(bool skips_old) const;

  // To count the messages, and to delete the topic.
  [[nodiscard]] kv::KeyRange message_keys() const { return keys_.messages(); }
  [[nodiscard]] kv::KeyRange all_keys() const { return kv::KeyRange::of_prefix(keys_.prefix); }

 private:
  recipes::Topic keys_;
  std::shared_ptr<recipes::KnownRetention> known_ = std::make_shared<recipes::KnownRetention>();
};

// A member of a group. Thread-safe.
//
// Invariant: once it is closed or destroyed, it neither holds nor awaits a message.
class Member {
 public:
  Member(Client& client, std::string_view topic, std::string_view group, std::uint64_t ttl_ms,
         bool skips_old);
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;
  ~Member() {
    close([](const Outcome&) {});
  }

  // Gets the next message into the hold, as Hold::run(). With `only_joins` it ends once the group
  // exists. Errors: Reason::closed.
  void take(Hold& hold, bool only_joins, std::optional<Duration> patience,
            const Client::Callback& done);
  // Calls `done` when the cluster has its messages back, or does not answer.
  void close(const Client::Callback& done);

 private:
  const std::shared_ptr<Background> background_;
  const std::shared_ptr<recipes::Member> recipe_;
  std::vector<std::shared_ptr<Hold>> holds_;
  bool is_closed_ = false;
};

// What acknowledges a message. Precondition: the hold has got one.
[[nodiscard]] Attempt::Part acknowledgement_of(Hold& message);
// Commits that alone. Errors: Reason::lock_lost, those of the call.
void acknowledge(Client& client, Hold& message, const Client::Callback& done);

}  // namespace paxledger::client
