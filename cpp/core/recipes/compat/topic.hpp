// Publishing below cluster version 3, and as clients of 0.2.0 do it.
#pragma once

#include <memory>

#include "core/recipes/recipe.hpp"

namespace paxledger::recipes {

using Topic = kv::TopicKeys;
using kv::Retention;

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
