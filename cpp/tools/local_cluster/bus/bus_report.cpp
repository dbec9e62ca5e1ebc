#include "tools/local_cluster/bus/bus_report.hpp"

#include <algorithm>

#include "client/coordination/topics.hpp"
#include "client/keys/scan.hpp"
#include "tools/local_cluster/companions/zeromq_front.hpp"
#include "tools/local_cluster/health.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr std::size_t kTopicPagesMax = 25;
constexpr std::size_t kTopicsMeasured = 8;
constexpr std::size_t kMessagesSampled = 4;

client::CallOptions bus_call() {
  return {.deadline = std::chrono::seconds(2)};
}

bool has_problem(const Health& health, std::string_view kind) {
  return std::ranges::count(health.attention, kind, &Health::Problem::kind) > 0;
}

// No request returns the size of a topic, so its oldest messages stand for all.
std::uint64_t estimate_bytes(client::Client& client, const kv::TopicStatus& topic) {
  const client::Query query{.prefix = kv::TopicKeys(topic.name).message_prefix(),
                            .limit = kMessagesSampled};
  const auto scanned = client::scan(client, query, bus_call());
  if (!scanned) return 0;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  (void)scanned->pages->drain([&](const kv::ScanItem& item) {
    ++count;
    bytes += item.key.view().size() + item.value.view().size();
  });
  return count == 0 ? 0 : bytes / count * topic.messages;
}

void measure_topics(client::Client& client, BusReport& report) {
  std::vector<const kv::TopicStatus*> largest;
  for (const kv::TopicStatus& topic : report.topics) {
    if (topic.messages > 0) largest.push_back(&topic);
  }
  std::ranges::stable_sort(largest, std::greater(), &kv::TopicStatus::messages);
  largest.resize(std::min(largest.size(), kTopicsMeasured));
  for (const kv::TopicStatus* const topic : largest) {
    report.topic_bytes[topic->name] = estimate_bytes(client, *topic);
  }
}

// A node of an old release has no topics, and a user with a prefix may not list them all.
std::string reason_to_report(const Error& error) {
  const bool is_expected = error.code == ErrorCode::unauthorized || client::is_too_old(error);
  return is_expected ? "" : error.message;
}

}  // namespace

std::vector<FrontReport> ask_fronts(const config::Configuration& configuration) {
  if (auto own = ask_own_front(configuration)) return {std::move(*own)};
  if (configuration.secret_key.empty() || !configuration.zeromq.http) return {};
  net::Address address = *configuration.zeromq.http;
  const auto token = configuration.read_http_token(address);
  if (address.is_wildcard()) address.host = "127.0.0.1";
  return {ask_front(address, token ? *token : "")};
}

BusReport read_topics(client::Client& client, const Health& health,
                      std::optional<Duration> history) {
  BusReport report;
  const bool is_full = has_problem(health, "data_full");
  if (health.takes_writes != true && !(is_full && health.working.size() > health.voters.size() / 2)) {
    return report;
  }
  auto page = client::await<Result<kv::TopicPage>>(
      [&](const auto& done) { client::list_topics(client, "", bus_call(), done, kTopicPagesMax); });
  if (!page) return {.error = reason_to_report(page.error())};
  report.topics = std::move(page->topics);
  if (report.topics.empty()) return report;
  if (is_full || has_problem(health, "data_near_limit")) measure_topics(client, report);
  if (!page->next.empty()) {
    report.error = "there are too many; see `paxledger topic`";
    return report;
  }
  auto subscribers =
      client::await<Result<std::vector<client::SubscriberStatus>>>([&](const auto& done) {
        client::list_subscribers(client, {.history = history}, bus_call(), done);
      });
  if (subscribers) {
    report.subscribers = std::move(*subscribers);
  } else {
    report.error = reason_to_report(subscribers.error());
  }
  return report;
}

BusReport read_bus(const config::Configuration& configuration, client::Client& client,
                   const Health& health) {
  BusReport report = read_topics(client, health, configuration.history.age_max);
  report.fronts = ask_fronts(configuration);
  return report;
}

}  // namespace paxledger::local_cluster
