#include "tools/console/coordination.hpp"

#include <algorithm>
#include <set>

#include "base/try.hpp"
#include "client/bus/subscribers.hpp"
#include "client/bus/topics.hpp"
#include "client/coordination/overview.hpp"
#include "core/recipes/lock.hpp"

namespace paxledger::console {
namespace {

constexpr std::size_t kRowsShown = 20;
constexpr std::uint32_t kLeasesSearched = 2000;
constexpr std::size_t kHolderBytesShown = 128;
constexpr std::size_t kWaitersShown = 3;

Result<void> add_locks(client::Client& db, const std::set<std::string>& names, Json& answer) {
  for (const std::string& name : names) {
    if (answer["locks"].size() == kRowsShown) {
      answer["more"] = true;
      break;
    }
    ASSIGN_OR_RETURN(status, client::lock_status(db, name, kWaitersShown));
    if (!status.holder) continue;
    Json waiters = Json::array();
    for (const auto& each : status.next)
      waiters.push_back(to_hex(each.value.view().substr(0, kHolderBytesShown)));
    answer["locks"].push_back(
        {{"name", to_hex(name)},
         {"holder", to_hex(status.holder->value.view().substr(0, kHolderBytesShown))},
         {"token", status.holder->created.value()},
         {"lease", status.holder->lease.value()},
         {"waiting", status.waiting},
         {"waiters", waiters}});
  }
  return {};
}

Result<void> add_topics(client::Client& db, const std::string& prefix, Json& answer) {
  ASSIGN_OR_RETURN(page, client::await<Result<kv::TopicPage>>([&](const auto& done) {
                     client::list_topics(db, prefix, {}, done, 1);
                   }));
  const auto shown = [&answer](const auto& rows) {
    if (rows.size() > kRowsShown) answer["more"] = true;
    return std::span(rows).first(std::min(rows.size(), kRowsShown));
  };
  if (!page.next.empty()) answer["more"] = true;
  for (const kv::TopicStatus& topic : shown(page.topics)) {
    Json groups = Json::array();
    for (const kv::GroupStatus& group : shown(topic.groups)) {
      const auto age = client::oldest_age_of(group);
      groups.push_back({{"name", to_hex(group.name)},
                        {"backlog", group.backlog},
                        {"open", group.open()},
                        {"waiting", group.waiting()},
                        {"held", group.held},
                        {"delayed", group.delayed},
                        {"dead", group.dead},
                        {"blocked", group.is_blocked},
                        {"oldest_age_s", age ? Json(*age) : Json()}});
    }
    answer["topics"].push_back({{"name", to_hex(topic.name)},
                                {"messages", topic.messages},
                                {"delayed", topic.delayed},
                                {"bytes", topic.bytes},
                                {"lost", topic.lost},
                                {"groups", groups}});
  }
  return {};
}

Result<void> add_subscribers(client::Client& db, const client::SubscriberQuery& query,
                             Json& answer) {
  using Listing = Result<std::vector<client::SubscriberStatus>>;
  ASSIGN_OR_RETURN(all, client::await<Listing>([&](const auto& done) {
                     client::list_subscribers(db, query, {}, done);
                   }));
  if (all.size() > kRowsShown) answer["more"] = true;
  for (const auto& each : std::span(all).first(std::min(all.size(), kRowsShown))) {
    answer["subscribers"].push_back({{"topic", to_hex(each.topic)},
                                     {"name", to_hex(each.name)},
                                     {"lag", each.lag},
                                     {"lag_exact", each.is_lag_exact},
                                     {"age_s", each.age_s ? Json(*each.age_s) : Json()},
                                     {"holder", to_hex(each.holder.substr(0, kHolderBytesShown))},
                                     {"waiting", each.waiting},
                                     {"pruning", client::to_string(each.pruning)}});
  }
  return {};
}

}  // namespace

Result<Json> coordination_json(client::Client& db, const std::string& prefix,
                               std::optional<Duration> history) {
  ASSIGN_OR_RETURN(page, client::await<Result<kv::LeasePage>>([&](const auto& done) {
                     db.leases({kNoLease, kLeasesSearched, 3}, {}, done);
                   }));
  Json answer{{"leases", Json::array()},
              {"locks", Json::array()},
              {"topics", Json::array()},
              {"subscribers", Json::array()},
              {"more", page.next != kNoLease}};
  std::set<std::string> locks;
  for (const kv::LeaseInfo& lease : page.leases) {
    const auto has_prefix = [&prefix](const std::string& key) { return key.starts_with(prefix); };
    if (!prefix.empty() && std::ranges::none_of(lease.keys, has_prefix)) continue;
    Json keys = Json::array();
    for (const std::string& key : lease.keys) {
      keys.push_back(to_hex(key));
      const std::string name = key.substr(0, key.find('#'));
      if (recipes::lock_queue(name).contains(key)) locks.insert(name);
    }
    if (answer["leases"].size() == kRowsShown) {
      answer["more"] = true;
      continue;
    }
    answer["leases"].push_back({{"lease", lease.id.value()},
                                {"ttl_ms", lease.ttl_ms},
                                {"left_ms", lease.left_ms},
                                {"owner", printable(lease.owner)},
                                {"key_count", lease.key_count},
                                {"keys", keys}});
  }
  RETURN_IF_ERROR(add_locks(db, locks, answer));
  RETURN_IF_ERROR(add_topics(db, prefix, answer));
  if (!answer["topics"].empty()) RETURN_IF_ERROR(add_subscribers(db, {prefix, history}, answer));
  return answer;
}

Result<Json> await_changes(client::Client& db, const kv::KeyRange& range,
                           std::optional<Revision> after) {
  kv::ChangeQuery query{range};
  if (after) query.from = {after->next(), {}};
  const auto ask = [&db](const kv::ChangeQuery& asked, Duration wait) {
    return client::await<Result<wire::ChangesReply>>(
        [&](const auto& done) { db.changes(asked, wait, {}, done); });
  };
  // Not long, for it takes one of the few connections of a browser.
  auto reply = ask(query, after ? std::chrono::seconds(2) : Duration());
  const bool changed = !reply || !after || !reply->page.changes.empty();
  // The page reads the keys again, so it need not see each change.
  if (changed && after) reply = ask({range}, {});
  if (!reply) return reply.error();
  return Json{{"changed", changed}, {"revision", reply->page.next.revision.value() - 1}};
}

}  // namespace paxledger::console
