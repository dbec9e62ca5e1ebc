#include "core/kv/topics/purge.hpp"

#include <algorithm>

namespace paxledger::kv {
namespace {

// Deletes the keys of a message that has come back, or waits for its retry.
void forget_in_group(WriteTransaction& writes, const GroupKeys& group, Revision message) {
  writes.remove({with_number(group.open_prefix(), message)});
  const std::string delayed_key = with_number(group.delayed_prefix(), message);
  const auto delayed = writes.find(delayed_key);
  if (!delayed) return;
  writes.remove({group.retry_key(decimal_in(detail_in(*delayed)), message)});
  writes.remove({delayed_key});
}

}  // namespace

Purged purge_messages(WriteTransaction& writes, TopicWriter& topic, Revision first, Revision last) {
  Purged purged;
  if (first == Revision(0))
    purged.count = writes.remove(Keys::of(KeyRange::of_prefix(topic.keys().delayed_prefix())));

  const std::vector<GroupPlace> groups = groups_of(writes.tree(), topic.keys(), kPurgedGroupsMax);
  const std::size_t count_max = kMessagesAtOnceMax / std::max<std::size_t>(groups.size(), 1);
  std::vector<Revision> messages;
  NumberedWalk next(writes.tree(), topic.keys().message_prefix(), first);
  for (; next && next.number <= last && messages.size() < count_max; next.advance())
    messages.push_back(next.number);
  if (next.number <= last) purged.next = next.number;
  writes.block_work().keys += messages.size() * (1 + groups.size());

  for (const Revision message : messages) {
    const auto keeps_it = [&](const GroupPlace& group) {
      return writes.find(with_number(group.keys.held_prefix(), message)) ||
             writes.find(with_number(group.keys.dead_prefix(), message));
    };
    if (std::ranges::any_of(groups, keeps_it)) continue;
    for (const GroupPlace& group : groups) forget_in_group(writes, group.keys, message);
    topic.drop(message);
    ++purged.count;
  }
  return purged;
}

}  // namespace paxledger::kv
