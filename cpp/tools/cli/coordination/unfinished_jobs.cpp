#include "tools/cli/coordination/unfinished_jobs.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "base/try.hpp"
#include "client/keys/scan.hpp"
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

struct TopicProgress {
  std::map<std::string, GroupProgress> groups;
  std::vector<Revision> messages;  // the oldest first
};

// Returns the revision of the state that it has read.
Result<Revision> visit_topic_keys(client::Client& client, client::Query query,
                                  const std::function<void(const kv::ScanItem&)>& visit) {
  ASSIGN_OR_RETURN(scanned, client::scan(client, std::move(query)));
  while (!scanned.pages->empty()) {
    ASSIGN_OR_RETURN(page, scanned.pages->pop());
    for (const kv::ScanItem& item : page.items) visit(item);
  }
  return scanned.revision;
}

Result<TopicProgress> read_topic_progress(client::Client& client, const kv::TopicKeys& topic) {
  TopicProgress progress;
  const auto add_to_group = [&](const kv::ScanItem& item) {
    const std::string_view key = item.key.view();
    GroupProgress& group = progress.groups[std::string(kv::group_of(key))];
    if (key == kv::GroupKeys::of(key).cursor_key()) {
      group.cursor = kv::GroupKeys::parse_cursor(item.value.view());
    } else {
      group.unfinished.insert(kv::number_in(key));
    }
  };
  const auto add_message = [&](const kv::ScanItem& item) {
    progress.messages.push_back(kv::number_in(item.key.view()));
  };
  const client::Query groups{.prefix = topic.groups_prefix()};
  ASSIGN_OR_RETURN(revision, visit_topic_keys(client, groups, add_to_group));
  const client::Query messages{
      .prefix = topic.message_prefix(), .keys_only = true, .revision = revision};
  RETURN_IF_ERROR(visit_topic_keys(client, messages, add_message));
  return progress;
}

// `released` is a group without which the topic deletes what all other groups have finished.
LostJobs most_lost_jobs(const TopicProgress& progress, std::uint64_t keep,
                        const std::optional<std::string>& released) {
  const auto is_needed_by_others = [&](Revision message) {
    return std::ranges::any_of(progress.groups, [&](const auto& group) {
      return group.first != released && group.second.needs(message);
    });
  };
  LostJobs most;
  for (const auto& [name, group] : progress.groups) {
    std::uint64_t count = 0;
    std::uint64_t newer = progress.messages.size();
    for (const Revision message : progress.messages) {
      --newer;
      const bool is_beyond_count = keep != 0 && newer >= keep;
      const bool is_released = name == released && !is_needed_by_others(message);
      if (group.needs(message) && (is_beyond_count || is_released)) ++count;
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
  if (status->groups.empty() || (!trims && !releases)) return LostJobs();
  ASSIGN_OR_RETURN(progress, read_topic_progress(client, kv::TopicKeys(topic)));
  return most_lost_jobs(progress, trims ? retention.keep : 0,
                        releases ? deleted_group : std::nullopt);
}

}  // namespace paxledger::cli
