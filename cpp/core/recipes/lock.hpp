// A lock is a queue of keys, NAME#lock/REVISION, each with a time to live. The first one holds it.
//
// Invariants:
//  1. Clients get the lock in the order in which they asked. So its token, REVISION, only grows.
//  2. A client waits only for the key before its own. So a release wakes one client.
#pragma once

#include "core/recipes/recipe.hpp"

namespace paxledger::recipes {

inline constexpr std::string_view kLockInfix = "#lock/";

[[nodiscard]] inline kv::KeyRange lock_queue(std::string_view name) {
  return numbered_keys(std::string(name).append(kLockInfix));
}

// Ends when it holds the lock. To release it, revoke the lease.
class LockWaiter final : public Recipe {
 public:
  // `value` tells others who this is. Precondition: check_name() accepts the name.
  LockWaiter(std::string name, std::string value, std::uint64_t ttl_ms)
      : Recipe(ttl_ms), name_(std::move(name)), value_(std::move(value)) {}

  [[nodiscard]] OnFailure on_failure() const override;

 private:
  std::string first() override;
  Result<Move> next(const kv::StepResult& result, Revision revision) override;

  std::string name_;
  std::string value_;
  bool has_queued_ = false;  // stays true when the recipe starts over
};

}  // namespace paxledger::recipes
