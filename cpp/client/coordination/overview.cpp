#include "client/coordination/overview.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "client/keys/reads.hpp"
#include "recipes/group.hpp"
#include "recipes/lock.hpp"

namespace paxledger::client {
namespace {

struct Found {
  std::vector<kv::ScanItem> items;
  std::uint64_t count = 0;
};

// The first keys of a range, and the number of all.
Result<Found> first_of(Client& client, const kv::KeyRange& range, std::uint32_t limit,
                       bool keys_only = false) {
  const std::string read =
      kv::TransactionWriter()
          .then(
              {.keys = kv::Keys::of(range), .keys_only = keys_only, .count = true, .limit = limit})
          .encode();
  const Outcome outcome = client.commit(read).get();
  const auto results =
      outcome.ok() ? kv::decode_results(read, outcome.value.view()) : outcome.error();
  if (!results) return results.error();
  const kv::StepResult& found = results->results.front();
  return Found{items_of(found.entries, outcome.value), found.count};
}

}  // namespace

void list_leases(Client& client, const CallOptions& call, const Done<kv::LeasePage>& done,
                 kv::LeasePage found) {
  const CallOptions tied = call.tied();
  auto take = [&client, tied, done,
               all = std::move(found.leases)](Result<kv::LeasePage> page) mutable {
    if (!page) return done(page.error());
    std::ranges::move(page->leases, std::back_inserter(all));
    page->leases = std::move(all);
    page->next == kNoLease ? done(std::move(page))
                           : list_leases(client, tied, done, std::move(*page));
  };
  client.leases({found.next}, tied, std::move(take));
}

Result<LockStatus> lock_status(Client& client, std::string_view name, std::uint32_t next_max) {
  const auto queue = first_of(client, recipes::lock_queue(name), 1 + next_max);
  if (!queue) return queue.error();
  if (queue->items.empty()) return LockStatus();
  return LockStatus{
      queue->items.front(), queue->count - 1, {queue->items.begin() + 1, queue->items.end()}};
}

Result<TopicStatus> topic_status(Client& client, std::string_view name, std::size_t groups_max) {
  const recipes::Topic topic(name);
  const auto messages = first_of(client, topic.messages(), 0);
  const auto setting =
      messages ? first_of(client, kv::KeyRange::of_key(topic.retention_key()), 1) : messages;
  if (!setting) return setting.error();
  const auto retention = setting->items.empty()
                             ? recipes::Retention()
                             : recipes::Retention::parse(setting->items.front().value.view());
  if (!retention) return retention.error();
  TopicStatus status{messages->count, *retention};
  for (kv::KeyRange rest = kv::KeyRange::of_prefix(topic.groups_prefix());
       status.groups.size() < groups_max;) {
    // The cursor is the first key of its group.
    const auto cursor = first_of(client, rest, 1);
    if (!cursor) return cursor.error();
    if (cursor->items.empty()) break;
    const std::string_view key = cursor->items.front().key.view();
    const std::string_view tail = key.substr(topic.groups_prefix().size());
    const std::string_view group_name = tail.substr(0, tail.find('#'));
    const recipes::Group group(topic, group_name);
    rest.from = std::max(kv::KeyRange::of_prefix(group.prefix).to, std::string(key) + '\0');
    if (key != group.cursor_key()) continue;
    const Revision last = recipes::Group::parse_cursor(cursor->items.front().value.view());
    const auto backlog = first_of(client, topic.messages_after(last), 0);
    const auto open =
        backlog ? first_of(client, recipes::numbered_keys(group.open_prefix()), 0) : backlog;
    if (!open) return open.error();
    status.groups.push_back({std::string(group_name), backlog->count, open->count});
  }
  return status;
}

Result<TopicNames> find_topics(Client& client, const std::string& prefix, std::size_t count_max,
                               std::size_t keys_max) {
  constexpr std::uint32_t kKeysAtOnce = 1000;
  TopicNames found;
  kv::KeyRange rest = kv::KeyRange::of_prefix(prefix);
  for (std::size_t keys = 0; keys < keys_max && found.names.size() < count_max;) {
    const auto page = first_of(client, rest, kKeysAtOnce, true);
    if (!page) return page.error();
    for (const kv::ScanItem& item : page->items) {
      const std::string_view key = item.key.view();
      if (key < rest.from) continue;
      const std::string_view name = key.substr(0, key.find('#'));
      const bool is_topic = key.substr(name.size()).starts_with(recipes::kTopicInfix);
      if (is_topic) found.names.emplace_back(name);
      keys += is_topic ? 0 : 1;
      rest.from = is_topic ? kv::KeyRange::of_prefix(recipes::Topic(name).prefix).to
                           : std::string(key) + '\0';
    }
    if (page->count == page->items.size() && found.names.size() <= count_max) return found;
  }
  found.names.resize(std::min(found.names.size(), count_max));
  found.is_complete = false;
  return found;
}

std::string own_name() {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  return nlohmann::json(printable(host.data()) + ":" + std::to_string(::getpid())).dump();
}

}  // namespace paxledger::client
