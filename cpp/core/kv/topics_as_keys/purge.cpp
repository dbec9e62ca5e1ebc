// Writer::purge(), one message at a time.
#include <algorithm>

#include "core/kv/topics_as_keys/writer.hpp"

namespace paxledger::kv::as_keys {

TopicWriter::Purged Writer::purge(NumberRange range) {
  const auto [first, last] = range;
  Purged purged;
  const std::vector<GroupPlace> groups = groups_of(writes_.tree(), keys_, kPurgedGroupsMax);
  const std::size_t count_max = kMessagesAtOnceMax / std::max<std::size_t>(groups.size(), 1);
  std::vector<Revision> messages;
  NumberedWalk next(writes_.tree(), keys_.message_prefix(), first);
  for (; next && next.number <= last && messages.size() < count_max; next.advance())
    messages.push_back(next.number);
  if (next.number <= last) purged.next = next.number;
  writes_.block_work().keys += messages.size() * (1 + groups.size());

  for (const Revision message : messages) {
    const auto keeps_it = [&](const GroupPlace& group) {
      return writes_.find(with_number(group.keys.held_prefix(), message)) ||
             writes_.find(with_number(group.keys.dead_prefix(), message));
    };
    if (std::ranges::any_of(groups, keeps_it)) continue;
    for (const GroupPlace& group : groups) forget_in_group(group.keys, message);
    drop(message);
    ++purged.count;
  }
  return purged;
}

}  // namespace paxledger::kv::as_keys
