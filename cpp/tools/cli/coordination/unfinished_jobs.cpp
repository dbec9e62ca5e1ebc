#include "tools/cli/coordination/unfinished_jobs.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "base/try.hpp"
#include "client/bus/message_reads.hpp"
#include "client/keys/scan.hpp"
#include "core/kv/topics/queues.hpp"
#include "core/kv/topics/ranges.hpp"
#include "tools/cli/coordination/topic_arguments.hpp"

namespace paxledger::cli {
namespace {

struct GroupProgress {
  Revision cursor;
  std::set<Revision> unfinished;  // up to the cursor

  [[nodiscard]] bool needs(Revision message) const {
    return message > cursor || unfinished.contains(message);
  }
};

using Groups = std::map<std::string, GroupProgress>;

// Answers questions about the kept messages of a topic by counting, since there may be billions.
struct KeptMessages {
  client::Client& client;
  std::string topic;
  Revision revision;  // no message has a higher number

  [[nodiscard]] Result<std::uint64_t> count_after(Revision number) const {
    const kv::MessageQuery query{
        .topic = topic, .after = number, .kept_through = kv::kNumberMax, .count_max = 0};
    const auto read = [&](const auto& done) {
      spawn(client::read_messages(client::AsyncCalls(client), query, Duration::zero(), {}), done);
    };
    ASSIGN_OR_RETURN(loaded, client::await<Result<client::LoadedMessages>>(read));
    return loaded.page.later;
  }

  // Returns the lowest number that has at most `count` messages after it.
  [[nodiscard]] Result<Revision> number_before_newest(std::uint64_t count) const {
    std::uint64_t low = 0;
    for (std::uint64_t high = revision.value(); low < high;) {
      const std::uint64_t middle = low + (high - low) / 2;
      ASSIGN_OR_RETURN(later, count_after(Revision(middle)));
      if (later <= count) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return Revision(low);
  }

  // Counts the messages of the range that the group needs.
  [[nodiscard]] Result<std::uint64_t> count_needed(const GroupProgress& group,
                                                   kv::NumberRange range) const {
    const auto is_inside = [range](Revision number) { return range.contains(number); };
    const auto given =
        static_cast<std::uint64_t>(std::ranges::count_if(group.unfinished, is_inside));
    if (range.empty() || group.cursor >= range.last) return given;
    ASSIGN_OR_RETURN(backlog, count_after(std::max(group.cursor, kv::number_before(range.first))));
    ASSIGN_OR_RETURN(spared, count_after(range.last));
    return given + backlog - std::min(backlog, spared);
  }
};

// Returns the messages that one key of the group lists.
std::vector<kv::NumberRange> unfinished_in(const kv::GroupKeys& keys, const kv::Entry& entry) {
  if (kv::is_queue_page(entry.key)) return kv::ranges_of_queue_page(entry);
  if (entry.key.starts_with(keys.range_prefix())) return {kv::numbers_of_range(entry)};
  const Revision number = kv::number_in(entry.key);
  for (const std::string& prefix :
       {keys.open_prefix(), keys.held_prefix(), keys.delayed_prefix(), keys.dead_prefix()}) {
    if (entry.key.starts_with(prefix)) return {{number, number}};
  }
  return {};
}

// Returns the revision of the state that it has read.
Result<Revision> read_groups(client::Client& client, const kv::TopicKeys& topic, Groups& groups) {
  ASSIGN_OR_RETURN(scanned, client::scan(client, {.prefix = topic.groups_prefix()}));
  while (!scanned.pages->empty()) {
    ASSIGN_OR_RETURN(page, scanned.pages->pop());
    for (const kv::ScanItem& item : page.items) {
      const std::string_view key = item.key.view();
      const kv::GroupKeys keys = kv::GroupKeys::of(key);
      GroupProgress& group = groups[std::string(kv::group_of(key))];
      if (key == keys.cursor_key()) {
        group.cursor = kv::GroupKeys::parse_cursor(item.value.view());
      }
      for (const kv::NumberRange range : unfinished_in(keys, {key, item.value.view()})) {
        for (Revision each = range.first; each <= range.last; each = each.next())
          group.unfinished.insert(each);
      }
    }
  }
  return scanned.revision;
}

// Counts the messages from `first` on that only this group needs.
Result<std::uint64_t> count_released(const KeptMessages& kept, const Groups& groups,
                                     const std::string& name, Revision first) {
  kv::NumberRange given_to_others{first, kept.revision};
  std::set<Revision> needed_by_others;
  for (const auto& [other, group] : groups) {
    if (other == name) continue;
    given_to_others.last = std::min(given_to_others.last, group.cursor);
    needed_by_others.insert(group.unfinished.begin(), group.unfinished.end());
  }
  const GroupProgress& own = groups.at(name);
  ASSIGN_OR_RETURN(count, kept.count_needed(own, given_to_others));
  for (const Revision number : needed_by_others) {
    if (count > 0 && given_to_others.contains(number) && own.needs(number)) --count;
  }
  return count;
}

// The topic has `total` messages, and keeps the newest `keep`. `released` is a group without which
// the topic deletes what all other groups have finished.
Result<LostJobs> most_lost_jobs(const KeptMessages& kept, const Groups& groups, std::uint64_t total,
                                std::uint64_t keep, const std::optional<std::string>& released) {
  ASSIGN_OR_RETURN(oldest, kept.number_before_newest(total - 1));
  ASSIGN_OR_RETURN(last_trimmed, kept.number_before_newest(keep));
  const kv::NumberRange trimmed{std::max(oldest, Revision(1)), last_trimmed};
  LostJobs most;
  for (const auto& [name, group] : groups) {
    ASSIGN_OR_RETURN(count, kept.count_needed(group, trimmed));
    if (name == released) {
      const Revision first = std::max(trimmed.first, trimmed.last.next());
      ASSIGN_OR_RETURN(further, count_released(kept, groups, name, first));
      count += further;
    }
    if (count > most.count) most = {name, count};
  }
  return most;
}

}  // namespace

Result<LostJobs> count_lost_jobs(client::Client& client, const std::string& topic,
                                 const kv::Retention& retention,
                                 const std::optional<std::string>& deleted_group) {
  if (retention.keep == 0 && !deleted_group) return LostJobs();
  const Result<kv::TopicStatus> status = find_topic(client, topic);
  if (!status && status.error().code == ErrorCode::not_found) return LostJobs();
  if (!status) return status.error();

  // client::change_retention() refuses a count that would replace `until_acked`.
  const bool is_refused = status->retention.until_acked && !retention.until_acked;
  const bool trims = retention.keep != 0 && retention.keep < status->messages && !is_refused;
  // A topic without a group keeps all messages.
  const bool releases = deleted_group && status->groups.size() > 1 &&
                        (status->retention.until_acked || retention.until_acked);
  if (status->groups.empty() || status->messages == 0 || (!trims && !releases)) return LostJobs();
  Groups groups;
  ASSIGN_OR_RETURN(revision, read_groups(client, kv::TopicKeys(topic), groups));
  return most_lost_jobs({client, topic, revision}, groups, status->messages,
                        trims ? retention.keep : status->messages,
                        releases ? deleted_group : std::nullopt);
}

}  // namespace paxledger::cli
