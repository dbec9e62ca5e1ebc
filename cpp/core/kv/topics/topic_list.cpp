#include "core/kv/topics/topic_list.hpp"

#include <algorithm>

#include "core/kv/topics/reading.hpp"

namespace paxledger::kv {
namespace {

bool has_keys_with(const Tree& tree, std::string_view prefix) {
  return tree.seek(prefix).next().value_or(Entry()).key.starts_with(prefix);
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

}  // namespace

void TopicIndex::add(std::string_view key) {
  const std::string_view name = topic_of(key);
  if (name.empty()) return;
  const std::string_view prefix = key.substr(0, name.size() + kTopicInfix.size());
  if (prefixes_.contains(prefix)) return;
  prefixes_.emplace(prefix);
  unchecked_ += 2;
}

void TopicIndex::sweep(const Tree& tree) {
  for (; unchecked_ > 0 && !prefixes_.empty(); --unchecked_) {
    auto next = prefixes_.upper_bound(checked_);
    if (next == prefixes_.end()) next = prefixes_.begin();
    checked_ = *next;
    if (!has_keys_with(tree, checked_)) prefixes_.erase(next);
  }
}

void TopicIndex::load(const Tree& tree) {
  for (auto cursor = tree.seek({}); const auto entry = cursor.next();) {
    const std::string_view name = topic_of(entry->key);
    if (name.empty()) continue;
    const std::string prefix = TopicKeys(name).prefix;
    prefixes_.insert(prefix);
    cursor = tree.seek(KeyRange::of_prefix(prefix).to);
  }
}

TopicPage list_topics(const Tree& tree, const TopicIndex& index, const TopicQuery& query) {
  TopicPage page;
  const std::string_view begun = topic_of(query.from);
  const std::string first =
      std::max(query.prefix, begun.empty() ? query.from : TopicKeys(begun).prefix);
  std::size_t rows = 0;
  for (auto prefix = index.prefixes().lower_bound(first);
       prefix != index.prefixes().end() && prefix->starts_with(query.prefix); ++prefix) {
    if (++rows >= kTopicRowsMax) {
      page.next = *prefix;
      return page;
    }
    if (!has_keys_with(tree, *prefix)) continue;
    const TopicKeys keys(topic_of(*prefix));
    const auto retention = Retention::of(tree, keys);
    TopicStatus& topic = page.topics.emplace_back(
        TopicStatus{std::string(topic_of(*prefix)), count_numbered(tree, keys.message_prefix()),
                    tree.totals(KeyRange::of_prefix(keys.delayed_prefix())).keys,
                    retention ? *retention : Retention()});
    for (const auto& [group, cursor] :
         groups_of(tree, keys, 2 * kTopicRowsMax - rows, query.from)) {
      if (++rows > kTopicRowsMax && cursor) {
        page.next = group.prefix;
        return page;
      }
      if (cursor) topic.groups.push_back(group_status(tree, group, *cursor));
    }
  }
  return page;
}

std::string encode_topic_page(const TopicPage& page) {
  std::string bytes;
  const auto append = [&](std::string_view name, std::initializer_list<std::uint64_t> numbers) {
    append_varint_sized(bytes, name);
    for (const std::uint64_t number : numbers) append_varint(bytes, number);
  };
  append(page.next, {page.version.value()});
  for (const auto& [name, messages, delayed, retention, groups] : page.topics) {
    append(name, {messages, delayed, retention.keep, retention.keep_for_ms,
                  retention.until_acked ? 1U : 0U, groups.size()});
    for (const GroupStatus& each : groups)
      append(each.name,
             {each.backlog, each.returned, each.held, each.delayed, each.dead, each.oldest_ms});
  }
  return bytes;
}

Result<TopicPage> decode_topic_page(std::string_view bytes) {
  ByteReader in(bytes);
  const auto name = [&in] { return std::string(in.varint_sized()); };
  TopicPage page{.next = name()};
  page.version = Version(static_cast<Version::rep>(in.varint()));
  while (!in.empty()) {
    page.topics.push_back(
        {name(), in.varint(), in.varint(), {in.varint(), in.varint(), in.varint() != 0}});
    for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
      page.topics.back().groups.push_back(
          {name(), in.varint(), in.varint(), in.varint(), in.varint(), in.varint(), in.varint()});
    }
  }
  if (in.failed()) return Error{ErrorCode::bad_request, "the node gave a malformed list of topics"};
  return page;
}

}  // namespace paxledger::kv
