// A topic is its messages, NAME#topic/message/REVISION, and how long they are kept.
#pragma once

#include <memory>

#include "recipes/recipe.hpp"

namespace paxledger::recipes {

inline constexpr std::string_view kTopicInfix = "#topic/";

// The keys of a topic.
struct Topic {
  explicit Topic(std::string_view name) : prefix(std::string(name).append(kTopicInfix)) {}

  [[nodiscard]] std::string message_prefix() const { return prefix + "message/"; }
  [[nodiscard]] kv::KeyRange messages() const { return numbered_keys(message_prefix()); }
  [[nodiscard]] kv::KeyRange messages_after(Revision message) const {
    return {kv::with_number(message_prefix(), message.next()), messages().to};
  }
  [[nodiscard]] std::string retention_key() const { return prefix + "retention"; }
  [[nodiscard]] std::string groups_prefix() const { return prefix + "group/"; }

  std::string prefix;
};

// 0 is no limit.
struct Retention {
  std::uint64_t keep = 0;         // the newest so many messages, and up to a sixteenth more
  std::uint64_t keep_for_ms = 0;  // as the time to live of each

  // {"keep":1000,"keep_for_ms":0}
  [[nodiscard]] std::string encode() const;
  // Errors: bad_request.
  [[nodiscard]] static Result<Retention> parse(std::string_view value);
};

// What a client has last seen of the retention. It saves a request, and is checked by each one.
struct KnownRetention {
  Revision revision;
  Retention retention;
};

// Publishes one message, or sets the retention. Then it deletes the messages beyond that.
// Claim::message is the revision of either.
class Publisher final : public Recipe {
 public:
  Publisher(Topic topic, std::string message, std::shared_ptr<KnownRetention> known)
      : Recipe(0), topic_(std::move(topic)), value_(std::move(message)), known_(std::move(known)) {}
  Publisher(Topic topic, const Retention& retention)
      : Recipe(0), topic_(std::move(topic)), value_(retention.encode()), keep_(retention.keep) {}

  // The next message deletes what this one could not.
  [[nodiscard]] OnFailure on_failure() const override {
    return claim_.message == Revision(0) ? OnFailure::give_up : OnFailure::succeed;
  }

 private:
  std::string first() override;
  Result<Move> next(const kv::StepResult& result, Revision revision) override;
  [[nodiscard]] Move look_at_oldest(std::uint64_t count) const;

  Topic topic_;
  std::string value_;
  std::shared_ptr<KnownRetention> known_;  // null: it sets the retention
  std::uint64_t keep_ = 0;
};

}  // namespace paxledger::recipes
