#include "core/kv/topics_as_keys/old_uses.hpp"

#include "core/kv/commands/command.hpp"
#include "core/kv/runs/published.hpp"

namespace paxledger::kv::as_keys {

std::string_view topic_of_messages(Keys keys) {
  const std::string_view topic = topic_of(keys.from);
  if (topic.empty()) return {};
  return keys.range().is_within(TopicKeys(topic).message_prefix()) ? topic : std::string_view();
}

std::string_view topic_read_by(const Operation& operation) {
  std::string_view topic;
  for_each_access(operation, [&topic](const KeyAccess& access) {
    if (topic.empty() && access.kind == KeyAccess::Kind::read)
      topic = topic_of_messages(access.keys());
  });
  return topic;
}

std::string_view topic_within(const KeyRange& range, const TopicIndex& topics) {
  // The range may begin among the keys of one topic, and after its `published`.
  const std::string_view begun = topic_of(range.from);
  auto prefix = topics.prefixes().lower_bound(begun.empty() ? range.from : TopicKeys(begun).prefix);
  for (; prefix != topics.prefixes().end() && range.ends_after(*prefix); ++prefix) {
    if (range.contains(published_key_of(*prefix))) return topic_of(*prefix);
  }
  return {};
}

std::string_view topic_published_in(const ChangePage& page) {
  if (page.changes.view().find(kTopicInfix) == std::string_view::npos) return {};
  const auto changes = decode_changes(page.changes.view());
  invariant(changes.ok(), "a node can read the page of changes that it has made");
  for (const WatchedChange& change : *changes) {
    const std::string_view key = change.entry.key;
    if (!change.deleted && !list_of_published(key).empty()) return topic_of(key);
  }
  return {};
}

Error too_old_for(std::string_view topic) {
  return {ErrorCode::bad_request,
          "the messages of the topic \"" + printable(topic) +
              "\" are no longer keys, since cluster version 6; upgrade this client to Paxledger "
              "0.7.0 or later, and read them with a subscriber or a group",
          Reason::client_too_old};
}

}  // namespace paxledger::kv::as_keys
