#include "core/kv/topics/topic_list.hpp"

#include <algorithm>

#include "core/kv/topics/failure_limit.hpp"
#include "core/kv/topics/queues.hpp"
#include "core/kv/topics/ranges.hpp"
#include "core/kv/topics/reading.hpp"
#include "core/kv/topics_as_keys/status.hpp"

namespace paxledger::kv {
namespace {

bool has_keys_with(const Tree& tree, std::string_view prefix) {
  return tree.seek(prefix).next().value_or(Entry()).key.starts_with(prefix);
}

GroupStatus group_status(const Tree& tree, const RunIndex& index, const GroupKeys& group,
                         Revision cursor) {
  if (as_keys::has_messages(tree, group.topic)) return as_keys::group_status(tree, group, cursor);
  const GivenRanges ranges = GivenRanges::of(tree, group);
  GroupStatus status{.name = std::string(group_of(group.prefix)),
                     .held = count_numbered(tree, group.held_prefix()) + ranges.held};
  const RunList list(tree, group.topic.prefix);
  const std::optional<Run> oldest_kept = list.first_in(kAllNumbers);
  if (!oldest_kept) return status;
  const Revision first = oldest_kept->first;
  const std::uint64_t open = count_numbered(tree, group.open_prefix(), first);
  status.backlog = index.count_after(tree, group.topic.prefix, cursor);
  status.returned = open - std::min(open, count_numbered(tree, group.held_prefix(), first));
  for (const NumberRange range : ranges.returned) status.returned += list.count_in(range);
  status.delayed = count_numbered(tree, group.delayed_prefix(), first);
  status.dead = count_numbered(tree, group.dead_prefix(), first);
  status.is_blocked = status.backlog > 0 && has_too_many_failures(tree, group);

  Revision oldest = std::min(cursor, kNumberMax).next();
  for (const std::string& prefix : {group.open_prefix(), group.delayed_prefix()}) {
    if (const NumberedWalk given(tree, prefix, first); given)
      oldest = std::min(oldest, given.number);
  }
  if (const NumberedWalk range(tree, group.range_prefix(), first); range)
    oldest = std::min(oldest, numbers_of_range(range.entry).first);
  // The other messages of a queue may all be done, so they do not count.
  for (const Queue& queue : queues_of(tree, group)) {
    const Revision newest = queue.newest(tree);
    if (queue.summary.unreceived == 0 || newest < first) continue;
    (queue.is_held ? status.held : status.returned) += queue.summary.unreceived;
    oldest = std::min(oldest, newest);
  }
  status.oldest_ms = list.first_in({oldest, kNumberMax}).value_or(Run()).time_ms;
  return status;
}

TopicStatus topic_status(const Tree& tree, const RunIndex& index, const TopicKeys& keys) {
  const auto retention = Retention::of(tree, keys);
  const RunSummary summary = RunList(tree, keys.prefix).summary();
  return {.name = std::string(topic_of(keys.prefix)),
          .messages = summary.count + count_numbered(tree, keys.message_prefix()),
          .delayed = tree.totals(KeyRange::of_prefix(keys.delayed_prefix())).keys,
          .retention = retention ? *retention : Retention(),
          .bytes = budgeted_bytes(tree, index, keys),
          .lost = summary.lost};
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

TopicPage list_topics(const Tree& tree, const TopicIndex& index, const RunIndex& runs,
                      const TopicQuery& query) {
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
    TopicStatus& topic = page.topics.emplace_back(topic_status(tree, runs, keys));
    for (const auto& [group, cursor] :
         groups_of(tree, keys, 2 * kTopicRowsMax - rows, query.from)) {
      if (++rows > kTopicRowsMax && cursor) {
        page.next = group.prefix;
        return page;
      }
      if (cursor) topic.groups.push_back(group_status(tree, runs, group, *cursor));
    }
  }
  return page;
}

std::string encode_topic_page(const TopicPage& page, bool is_detailed) {
  std::string bytes;
  const auto append = [&](std::initializer_list<std::uint64_t> numbers) {
    for (const std::uint64_t number : numbers) append_varint(bytes, number);
  };
  append_varint_sized(bytes, page.next);
  append({page.version.value()});
  for (const TopicStatus& topic : page.topics) {
    const Retention& retention = topic.retention;
    append_varint_sized(bytes, topic.name);
    append({topic.messages, topic.delayed, retention.keep, retention.keep_for_ms,
            retention.until_acked ? 1U : 0U});
    if (is_detailed) append({retention.is_default ? 1U : 0U, topic.bytes, topic.lost});
    append({topic.groups.size()});
    for (const GroupStatus& each : topic.groups) {
      append_varint_sized(bytes, each.name);
      append({each.backlog, each.returned, each.held, each.delayed, each.dead, each.oldest_ms});
      if (is_detailed) append({each.is_blocked ? 1U : 0U});
    }
  }
  return bytes;
}

Result<TopicPage> decode_topic_page(std::string_view bytes, bool is_detailed) {
  ByteReader in(bytes);
  const auto name = [&in] { return std::string(in.varint_sized()); };
  const auto detail = [&] { return is_detailed ? in.varint() : 0; };
  TopicPage page{.next = name()};
  page.version = Version(static_cast<Version::rep>(in.varint()));
  while (!in.empty()) {
    TopicStatus& topic = page.topics.emplace_back(
        TopicStatus{name(),
                    in.varint(),
                    in.varint(),
                    {in.varint(), in.varint(), in.varint() != 0, detail() != 0},
                    {},
                    detail(),
                    detail()});
    for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
      topic.groups.push_back({name(), in.varint(), in.varint(), in.varint(), in.varint(),
                              in.varint(), in.varint(), detail() != 0});
    }
  }
  if (in.failed()) return Error{ErrorCode::bad_request, "the node gave a malformed list of topics"};
  return page;
}

}  // namespace paxledger::kv
