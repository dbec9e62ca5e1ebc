#include "operations/health/bus/bus_report.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/bus/topics.hpp"
#include "operations/health/health.hpp"

namespace paxledger::health {
namespace {

constexpr std::size_t kTopicPagesMax = 25;

client::CallOptions bus_call() {
  return {.deadline = std::chrono::seconds(2)};
}

bool has_problem(const Health& health, std::string_view kind) {
  return std::ranges::count(health.attention, kind, &Health::Problem::kind) > 0;
}

// Adds the topics whose keys begin with the prefix of the query, and their subscribers.
Result<void> add_topics_of(client::Client& client, const client::SubscriberQuery& query,
                           BusReport& report) {
  ASSIGN_OR_RETURN(page, client::await<Result<kv::TopicPage>>([&](const auto& done) {
                     client::list_topics(client, query.prefix, bus_call(), done, kTopicPagesMax);
                   }));
  report.topics.insert(report.topics.end(), page.topics.begin(), page.topics.end());
  if (page.topics.empty()) return {};
  if (!page.next.empty())
    return Error{ErrorCode::too_large, "there are too many; see `paxledger topic`"};
  using Listing = Result<std::vector<client::SubscriberStatus>>;
  ASSIGN_OR_RETURN(listed, client::await<Listing>([&](const auto& done) {
                     client::list_subscribers(client, query, bus_call(), done);
                   }));
  report.subscribers.insert(report.subscribers.end(), listed.begin(), listed.end());
  return {};
}

Result<void> add_visible_topics(client::Client& client, std::optional<Duration> history,
                                BusReport& report) {
  auto all = add_topics_of(client, {"", history}, report);
  if (all) return {};
  if (all.error().code != ErrorCode::unauthorized) return all;
  std::set<std::string> prefixes;
  for (const FrontReport& front : report.fronts) {
    for (const auto& entry : front.entries) prefixes.insert(kv::TopicKeys(entry.topic).prefix);
  }
  for (const std::string& prefix : prefixes) {
    RETURN_IF_ERROR(add_topics_of(client, {prefix, history}, report));
  }
  return {};
}

}  // namespace

const kv::GroupStatus* BusReport::group_of(const FrontReport::Entry& entry) const {
  // A topic with many groups can come in several parts.
  for (const kv::TopicStatus& topic : topics) {
    if (topic.name != entry.topic) continue;
    const auto group = std::ranges::find(topic.groups, entry.group, &kv::GroupStatus::name);
    if (group != topic.groups.end()) return &*group;
  }
  return nullptr;
}

BusReport read_topics(client::Client& client, const Health& health, std::optional<Duration> history,
                      std::vector<FrontReport> fronts) {
  BusReport report{.fronts = std::move(fronts)};
  const bool lacks_room = has_problem(health, "data_full") || has_problem(health, "disk_full") ||
                          has_problem(health, "disk_at_reserve");
  if (health.takes_writes != true && !(lacks_room && health.serves_reads)) return report;
  if (const auto added = add_visible_topics(client, history, report); !added) {
    report.error = added.error().message;
  }
  report.read_at_ms = os::wall_now().microseconds() / 1000;
  return report;
}

}  // namespace paxledger::health
