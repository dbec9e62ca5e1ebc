// A member of a group below cluster version 3, and as clients of 0.2.0 have it.
#pragma once

#include <memory>

#include "core/recipes/compat/topic.hpp"

namespace paxledger::recipes {

using Group = kv::GroupKeys;

struct Member {
  Group group;
  std::string name;  // for people
  std::uint64_t ttl_ms = 0;
  bool skips_old = false;  // a new group begins after the newest message

  // What it has learned. Each request checks what it relies on.
  Revision cursor;
  std::uint32_t offers = 1;  // messages that one request tries, for other members take some
  bool has_joined = false;
  bool has_probed = false;
};

// Ends when it holds the next message. To give that back, revoke the lease.
class Consumer final : public Recipe {
 public:
  // With `only_joins` it ends once the group exists.
  Consumer(std::shared_ptr<Member> member, bool only_joins)
      : Recipe(member->ttl_ms), member_(std::move(member)), only_joins_(only_joins) {}

  // A message whose claim got no answer is given out again when its time to live is up.
  [[nodiscard]] OnFailure on_failure() const override {
    return member_->has_joined ? OnFailure::start_over : OnFailure::give_up;
  }

 private:
  std::string first() override;
  Result<Move> next(const kv::StepResult& result, Revision revision) override;
  Move after_look(const kv::StepResult& look, Revision revision);
  Move after_offer(const kv::StepResult& offer);
  [[nodiscard]] std::string offer_again(Revision message) const;
  [[nodiscard]] std::string offer_new(Revision cursor, const std::vector<Revision>& messages) const;
  void add_claim(kv::TransactionWriter& writer, Revision message) const;

  std::shared_ptr<Member> member_;
  bool only_joins_;
  bool is_looking_ = true;
  bool is_probing_ = false;
  Revision looked_after_;  // the cursor that the last look assumed
};

}  // namespace paxledger::recipes
