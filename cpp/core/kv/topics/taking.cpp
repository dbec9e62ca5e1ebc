#include "core/kv/topics/taking.hpp"

namespace paxledger::kv {

std::optional<CommandResult> refuse_take(WriteTransaction& writes, const TopicWriter& topic,
                                         const GroupKeys& group, LeaseId lease,
                                         std::size_t further_keys) {
  const std::string cursor_key = group.cursor_key();
  const auto cursor = writes.find(cursor_key);
  auto refusal = topic.check(0);
  if (!refusal) refusal = writes.check_attach(lease, further_keys);
  if (!cursor && writes.find(group.deleted_key()))
    refusal = {Reason::no_group, {}, group_of(group.prefix)};
  if (cursor && GroupKeys::cursor_value(GroupKeys::parse_cursor(cursor->value)) != cursor->value)
    refusal = {Reason::invalid_cursor, {}, cursor_key};
  if (!refusal) return std::nullopt;
  return CommandResult::of(*refusal);
}

bool may_be_previous_holder(const Tree& tree, const std::vector<std::string>& prefixes,
                            const Take::Request& request, Revision cursor_moved) {
  if (request.joined == ClusterTime(0)) return false;
  std::optional<LeaseId> holder;
  std::size_t count = 0;
  for (const std::string& prefix : prefixes) {
    for (NumberedWalk held(tree, prefix); held; held.advance()) {
      if (!holder) holder = held.entry.lease;
      if (held.entry.lease != holder || held.entry.created < cursor_moved) return false;
      if (++count > kMessagesAtOnceMax) return false;
    }
  }
  const auto lease = Leases::find(tree, holder.value_or(kNoLease));
  return lease && lease->deadline <= request.joined.plus(lease->ttl_ms * 1000);
}

}  // namespace paxledger::kv
