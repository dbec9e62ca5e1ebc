#include "core/kv/topics/reading.hpp"

#include <algorithm>

#include "core/kv/runs/published.hpp"
#include "core/kv/runs/run_list.hpp"
#include "core/kv/topics/failure_limit.hpp"
#include "core/kv/topics/queues.hpp"
#include "core/kv/topics/ranges.hpp"

namespace paxledger::kv {
namespace {

// No sum overflows, whatever a user has put into the key.
std::uint64_t clock_time_in(std::string_view text) {
  return std::min(decimal_in(text), std::uint64_t{1} << 62);
}

std::optional<Entry> first_with(const Tree& tree, std::string_view prefix, std::string_view from) {
  const auto entry = tree.seek(std::max(prefix, from)).next();
  return entry && entry->key.starts_with(prefix) ? entry : std::nullopt;
}

}  // namespace

std::uint64_t count_numbered(const Tree& tree, const std::string& prefix, Revision from) {
  // Walking a few keys is faster than counting a range.
  constexpr std::uint64_t kWalkedMax = 32;
  std::uint64_t count = 0;
  for (NumberedWalk each(tree, prefix, from); each; each.advance()) {
    if (++count > kWalkedMax) return tree.totals(numbered_keys(prefix, from)).keys;
  }
  return count;
}

std::vector<GroupPlace> groups_of(const Tree& tree, const TopicKeys& topic, std::size_t count_max,
                                  std::string_view from) {
  const std::string prefix = topic.groups_prefix();
  std::vector<GroupPlace> groups;
  for (std::string next(from); groups.size() < count_max;) {
    const auto first = first_with(tree, prefix, next);
    if (!first) break;
    const std::string_view name = group_of(first->key);
    GroupPlace& group = groups.emplace_back(GroupPlace{{topic, name}});
    if (const auto cursor = name.empty() ? std::nullopt : tree.find(group.keys.cursor_key()))
      group.cursor = GroupKeys::parse_cursor(cursor->value);
    next =
        name.empty() ? std::string(first->key) + '\0' : KeyRange::of_prefix(group.keys.prefix).to;
  }
  return groups;
}

std::vector<Entry> returned_messages(const Tree& tree, const GroupKeys& group,
                                     std::size_t count_max) {
  std::vector<Entry> returned;
  const std::uint64_t open_count = count_numbered(tree, group.open_prefix());
  if (open_count == 0 || open_count == count_numbered(tree, group.held_prefix())) return returned;
  // Both lists are sorted by number, so walk them side by side.
  NumberedWalk open(tree, group.open_prefix());
  NumberedWalk held(tree, group.held_prefix());
  for (std::size_t passed = 0; open && returned.size() < count_max && passed <= kHeldMessagesMax;) {
    const bool is_returned = !held || open.number < held.number;
    if (is_returned) {
      returned.push_back(open.entry);
      open.advance();
      continue;
    }
    if (open.number == held.number) open.advance();
    held.advance();
    ++passed;
  }
  return returned;
}

std::vector<Revision> ready_messages(const Tree& tree, const GroupKeys& group,
                                     std::size_t count_max) {
  const auto cursor = tree.find(group.cursor_key());
  if (!cursor && tree.find(group.deleted_key())) return {Revision(0)};
  std::vector<Revision> ready;
  for (const Entry& open : returned_messages(tree, group, count_max))
    ready.push_back(number_in(open.key));
  for (const NumberRange range : GivenRanges::of(tree, group).returned) {
    if (ready.size() < count_max) ready.push_back(range.first);
  }
  if (const auto queued = first_of_returned_queues(tree, group); queued && ready.size() < count_max)
    ready.push_back(*queued);
  const Revision last = GroupKeys::parse_cursor(cursor.value_or(Entry()).value);
  const std::vector<Run> runs = RunList(tree, group.topic.prefix)
                                    .runs_in({last.next(), kNumberMax}, count_max - ready.size());
  if (!runs.empty() && !has_too_many_failures(tree, group)) {
    for (const Run& run : runs) {
      for (std::uint32_t i = 0; i < run.count; ++i) ready.push_back(run.first.plus(i));
    }
  }
  // Members of 0.6.0 wait for these during a rolling upgrade.
  for (NumberedWalk message(tree, group.topic.message_prefix(), last.next());
       message && ready.size() < count_max; message.advance()) {
    ready.push_back(message.number);
  }
  std::ranges::sort(ready);
  return ready;
}

TopicClock TopicClock::of(const Tree& tree, const TopicKeys& topic, ClusterTime time) {
  const auto timer = tree.find(topic.timer_key());
  const auto lease = timer ? Leases::find(tree, timer->lease) : std::nullopt;
  // Without a timer the clock is lost, and begins again at the first time that is due.
  if (!lease || !lease->is_of_one_key) return {first_due(tree, topic).value_or(0)};
  const std::uint64_t alarm = clock_time_in(timer->value);
  // The clock shows the alarm minus the time that the lease has left, but never less than 0.
  return {std::max(alarm + time.value(), lease->deadline.value()) - lease->deadline.value(), alarm};
}

std::uint64_t restored_ttl_ms(std::string_view key, const Lease& lease, ClusterTime time) {
  const bool is_timer = !topic_of(key).empty() && key == TopicKeys(topic_of(key)).timer_key();
  if (!is_timer) return lease.ttl_ms;
  const std::uint64_t left_us = lease.deadline.value() - std::min(lease.deadline, time).value();
  return std::min(std::max((left_us + 999) / 1000, kLeaseMillisecondsMin), lease.ttl_ms);
}

std::optional<std::uint64_t> first_due(const Tree& tree, const TopicKeys& topic) {
  std::optional<std::uint64_t> due;
  for (const std::string& prefix :
       {topic.delayed_prefix(), topic.retry_prefix(), topic.expiry_prefix()}) {
    if (prefix.ends_with("expiry/") && !tree.find(published_key_of(topic.prefix))) continue;
    if (const auto first = first_with(tree, prefix, {}))
      due = std::min(due.value_or(UINT64_MAX), clock_time_in(first->key.substr(prefix.size())));
  }
  return due;
}

std::vector<Entry> due_entries(const Tree& tree, const std::string& prefix, std::uint64_t now) {
  std::vector<Entry> due;
  std::size_t bytes = 0;
  for (auto cursor = tree.seek(prefix); const auto entry = cursor.next();) {
    if (!entry->key.starts_with(prefix) || clock_time_in(entry->key.substr(prefix.size())) > now)
      break;
    bytes += entry->value.size();
    if (due.size() == kMessagesAtOnceMax || (!due.empty() && bytes > kMessageBytesAtOnceMax)) break;
    due.push_back(*entry);
  }
  return due;
}

}  // namespace paxledger::kv
