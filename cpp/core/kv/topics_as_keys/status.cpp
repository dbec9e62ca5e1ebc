#include "core/kv/topics_as_keys/status.hpp"

#include "core/kv/topics/reading.hpp"

namespace paxledger::kv::as_keys {

bool has_messages(const Tree& tree, const TopicKeys& topic) {
  return static_cast<bool>(NumberedWalk(tree, topic.message_prefix()));
}

GroupStatus group_status(const Tree& tree, const GroupKeys& group, Revision cursor) {
  const std::string messages = group.topic.message_prefix();
  GroupStatus status{.name = std::string(group_of(group.prefix)),
                     .held = count_numbered(tree, group.held_prefix())};
  const Revision first = NumberedWalk(tree, messages).number;
  if (first == Revision(0)) return status;
  const std::uint64_t open = count_numbered(tree, group.open_prefix(), first);
  status.backlog = count_numbered(tree, messages, cursor.next());
  status.returned = open - std::min(open, count_numbered(tree, group.held_prefix(), first));
  status.delayed = count_numbered(tree, group.delayed_prefix(), first);
  status.dead = count_numbered(tree, group.dead_prefix(), first);
  Revision oldest = NumberedWalk(tree, messages, cursor.next()).number;
  for (const std::string& prefix : {group.open_prefix(), group.delayed_prefix()}) {
    const NumberedWalk given(tree, prefix, first);
    if (given && (oldest == Revision(0) || given.number < oldest)) oldest = given.number;
  }
  status.oldest_ms = decimal_in(time_mark_of(tree, group.topic, oldest).value_or(Entry()).value);
  return status;
}

std::string time_prefix(const TopicKeys& topic) {
  return topic.prefix + "time/";
}

std::string time_key(const TopicKeys& topic, Revision message) {
  return with_number(time_prefix(topic), Revision(~message.value()));
}

std::optional<Entry> time_mark_of(const Tree& tree, const TopicKeys& topic, Revision message) {
  const auto mark = tree.seek(time_key(topic, message)).next();
  return mark && mark->key.starts_with(time_prefix(topic)) ? mark : std::nullopt;
}

}  // namespace paxledger::kv::as_keys
