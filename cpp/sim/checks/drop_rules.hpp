// Says when a topic may drop a message, one message at a time (docs/reference/topics.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sim/checks/message_list.hpp"

namespace paxledger::sim {

[[nodiscard]] kv::Retention retention_in(const Model::State& keys, const kv::TopicKeys& topic);

// The rules for one run list in one command. `messages` already has what the command has published
// and acknowledged, and still has what it has dropped from this list.
class DropRules {
 public:
  DropRules(const AppliedCommand& applied, const MessageList& messages, const std::string& list);

  // Returns "deleted", "count", "age", "acknowledged", "purged", "finished" or "part"; or nothing
  // if the message must stay.
  [[nodiscard]] std::string_view reason_to_go(std::uint64_t number) const;
  [[nodiscard]] bool must_go(std::uint64_t number) const;
  // Tells whether the command has deleted the list.
  [[nodiscard]] bool is_deleted() const { return is_deleted_; }

 private:
  [[nodiscard]] bool is_part_unused(std::uint64_t number) const;
  [[nodiscard]] bool is_purged(std::uint64_t number) const;
  [[nodiscard]] bool have_groups_finished(std::uint64_t number) const;
  [[nodiscard]] bool have_readers_finished(std::uint64_t number) const;

  const AppliedCommand& applied_;
  const MessageList& messages_;
  const MessageList::Numbers& kept_;
  const kv::TopicKeys topic_;
  const bool is_of_parts_;
  const kv::Retention retention_;
  bool is_deleted_ = false;
  std::vector<const GroupModel*> groups_;  // those of the topic that exist
};

}  // namespace paxledger::sim
