#include "client/bus/compat/old_topics.hpp"

#include "client/coordination/overview.hpp"
#include "core/recipes/compat/group.hpp"

namespace paxledger::client {
namespace {

// Keeps the first error, and finds nothing after it.
struct TopicScans {
  Client& client;
  const CallOptions& call;
  std::optional<Error> error;

  FirstKeys first(const kv::KeyRange& range, std::uint32_t limit, bool keys_only = false) {
    if (error) return {};
    auto found = first_keys(client, range, limit, keys_only, call);
    if (found) return std::move(*found);
    error = found.error();
    return {};
  }

  kv::GroupStatus group(const kv::GroupKeys& keys, Revision cursor, Revision oldest) {
    const auto count = [&](const std::string& prefix) {
      return first(kv::numbered_keys(prefix, oldest), 0).count;
    };
    const std::uint64_t held = count(keys.held_prefix());
    return {std::string(kv::group_of(keys.prefix)),
            first(keys.topic.messages_after(cursor), 0).count,
            std::max(count(keys.open_prefix()), held) - held, held};
  }

  kv::TopicStatus topic(std::string_view name) {
    const kv::TopicKeys keys(name);
    const FirstKeys messages = first(keys.messages(), 1, true);
    const Revision oldest = messages.items.empty()
                                ? Revision(INT64_MAX)
                                : kv::number_in(messages.items.front().key.view());
    kv::TopicStatus status{std::string(name), messages.count};
    for (const kv::ScanItem& item : first(kv::KeyRange::of_key(keys.retention_key()), 1).items) {
      if (const auto retention = kv::Retention::parse(item.value.view()))
        status.retention = *retention;
    }
    for (kv::KeyRange rest = kv::KeyRange::of_prefix(keys.groups_prefix());;) {
      const FirstKeys next = first(rest, 1);  // the cursor is the first key of its group
      if (next.items.empty()) return status;
      const std::string key(next.items.front().key.view());
      const auto its = kv::GroupKeys::of(key);
      rest.from = std::max(kv::KeyRange::of_prefix(its.prefix).to, key + '\0');
      if (key != its.cursor_key()) continue;
      status.groups.push_back(
          group(its, kv::GroupKeys::parse_cursor(next.items.front().value.view()), oldest));
    }
  }
};

}  // namespace

void ask_for_topic_commands(Client& client, const kv::TopicKeys& topic, const CallOptions& call,
                            std::function<void(Result<bool>, const CallOptions&)> then) {
  // A version never falls. But one that is too low may rise, so it is trusted only briefly.
  constexpr auto kTrustedFor = std::chrono::milliseconds(100);
  Background& background = *client.background();
  const auto held = background.lock();
  Background::KnownVersion& known = background.known_version;
  const auto has_commands = [&known] { return known.version >= kv::Take::need().version; };
  if (has_commands() || background.now() < known.asked_at + kTrustedFor)
    return then(has_commands(), call);
  const std::uint64_t ticket = ++known.tickets;
  known.waiting[ticket] = [then = std::move(then), has_commands,
                           budget = Budget(client, call)](const Result<void>& asked) {
    if (!asked) return then(asked.error(), budget.left());
    then(has_commands(), budget.left());
  };
  const auto answered = [&background, &known, ticket](const Result<kv::TopicPage>& page) {
    if (!page && !is_too_old(page.error())) {
      if (const auto own = known.waiting.extract(ticket)) own.mapped()(page.error());
      return;
    }
    known.version = page ? page->version : kFirstVersion;
    known.asked_at = background.now();
    for (const auto& [each, waiter] : std::exchange(known.waiting, {})) waiter({});
  };
  client.topics({topic.prefix, kv::KeyRange::of_prefix(topic.prefix).to}, call,
                background.locked(answered));
}

void publish_by_recipe(Client& client, const kv::TopicKeys& topic, std::string_view value,
                       const CallOptions& call, Client::Callback done) {
  auto publisher = std::make_unique<recipes::Publisher>(
      topic, std::string(value), std::make_shared<recipes::KnownRetention>());
  std::make_shared<Hold>(client)->run(std::move(publisher), {}, call, std::move(done));
}

void retain_by_recipe(Client& client, const kv::TopicKeys& topic, const kv::Retention& retention,
                      Client::Callback done) {
  std::make_shared<Hold>(client)->run(std::make_unique<recipes::Publisher>(topic, retention), {},
                                      {}, std::move(done));
}

std::function<std::unique_ptr<recipes::Recipe>(bool)> member_by_recipe(const kv::GroupKeys& group,
                                                                       const std::string& name,
                                                                       std::uint64_t ttl_ms,
                                                                       bool skips_old) {
  return
      [member = std::make_shared<recipes::Member>(recipes::Member{group, name, ttl_ms, skips_old})](
          bool only_joins) { return std::make_unique<recipes::Consumer>(member, only_joins); };
}

Result<kv::TopicPage> list_topics_by_scans(Client& client, const kv::TopicQuery& query,
                                           const CallOptions& call) {
  constexpr std::uint32_t kKeysAtOnce = 500;
  TopicScans scans{client, call};
  kv::TopicPage page{.next = std::max(query.prefix, query.from)};
  const FirstKeys keys =
      scans.first({page.next, kv::KeyRange::of_prefix(query.prefix).to}, kKeysAtOnce, true);
  for (const kv::ScanItem& item : keys.items) {
    if (item.key.view() < page.next) continue;
    const std::string_view name = kv::topic_of(item.key.view());
    if (!name.empty()) page.topics.push_back(scans.topic(name));
    page.next = name.empty() ? std::string(item.key.view()) + '\0'
                             : kv::KeyRange::of_prefix(kv::TopicKeys(name).prefix).to;
  }
  if (keys.count == keys.items.size() || !page.next.starts_with(query.prefix)) page.next.clear();
  if (scans.error) return *scans.error;
  return page;
}

}  // namespace paxledger::client
