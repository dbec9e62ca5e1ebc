// The members of a group share the messages of a topic. Its keys, after NAME#topic/group/GROUP:
//
//   #cursor          the last message that was given out
//   #open/REVISION   a message that was given out and is not acknowledged; a put for each attempt
//   #held/REVISION   the member that has it, with a time to live
//
// Invariants:
//  1. A message up to the cursor is acknowledged, open, or no longer kept.
//  2. A message that is open and not held is given out before any new one.
#pragma once

#include <memory>

#include "recipes/topic.hpp"

namespace paxledger::recipes {

struct Group {
  Group(Topic its_topic, std::string_view name)
      : topic(std::move(its_topic)), prefix(topic.groups_prefix().append(name) + "#") {}

  [[nodiscard]] std::string cursor_key() const { return prefix + "cursor"; }
  [[nodiscard]] std::string open_prefix() const { return prefix + "open/"; }
  [[nodiscard]] std::string held_prefix() const { return prefix + "held/"; }
  // The value of the cursor is a JSON string of 20 digits, so that bytes compare as numbers do.
  [[nodiscard]] static std::string cursor_value(Revision message);
  [[nodiscard]] static Revision parse_cursor(std::string_view value);

  Topic topic;
  std::string prefix;
};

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

// Adds what acknowledges a message, on the condition that it is still held.
void add_acknowledgement(kv::TransactionWriter& writer, const Claim& claim);

}  // namespace paxledger::recipes
