#include "core/kv/topics/failure_limit.hpp"

namespace paxledger::kv {

std::uint64_t failure_limit_of(const Tree& tree) {
  return ByteReader(tree.find(kFailureLimitKey).value_or(Entry()).value).number<std::uint64_t>();
}

bool has_too_many_failures(const Tree& tree, const GroupKeys& group) {
  const std::uint64_t limit = failure_limit_of(tree);
  if (limit == 0 || tree.memory_bytes() <= limit) return false;
  const bool has_failures = NumberedWalk(tree, group.dead_prefix()) ||
                            NumberedWalk(tree, group.delayed_prefix()) ||
                            !returned_messages(tree, group, 1).empty();
  const auto memory_below = [&tree](const std::string& prefix) {
    return Tree::memory_of(tree.totals(KeyRange::of_prefix(prefix)));
  };
  return has_failures &&
         memory_below(group.topic.groups_prefix()) + memory_below(group.topic.retry_prefix()) >
             limit;
}

std::string LimitFailures::text(const TextContext& /*context*/) const {
  return "let the failed messages of a topic take " + std::to_string(bytes) + " bytes";
}

CommandResult LimitFailures::run(WriteTransaction& writes) const {
  std::string value;
  append_le(value, bytes);
  writes.put_state(kFailureLimitKey, value);
  return {};
}

}  // namespace paxledger::kv
