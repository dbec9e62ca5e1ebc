#include "servers/zeromq/cluster_watch.hpp"

#include "base/try.hpp"
#include "core/kv/topics/keys.hpp"
#include "servers/zeromq/preparation.hpp"

namespace paxledger::zeromq {
namespace {

// The read is linearizable, and needs only the right to read the topic.
Result<Revision> read_revision(client::Client& client, std::string_view topic) {
  const kv::ChangeQuery query{.range =
                                  kv::KeyRange::of_prefix(kv::TopicKeys(topic).retention_key())};
  const auto ask = [&](const auto& done) { client.changes(query, Duration::zero(), {}, done); };
  ASSIGN_OR_RETURN(reply, client::await<Result<wire::ChangesReply>>(ask));
  return Revision(reply.page.next.revision.value() - 1);
}

}  // namespace

ClusterWatch::ClusterWatch(client::Client& client, std::function<void(const ClusterNews&)> heard)
    : client_(client),
      heard_(std::move(heard)),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

std::uint64_t ClusterWatch::watch(Entries entries) {
  const std::scoped_lock lock(mutex_);
  entries_ = std::move(entries);
  changed_.notify_one();
  return ++round_;
}

void ClusterWatch::run(const std::stop_token& stop) {
  std::uint64_t round = 0;
  Entries entries;
  std::set<std::string> prepared;
  while (true) {
    {
      std::unique_lock lock(mutex_);
      if (changed_.wait_for(lock, stop, std::chrono::seconds(1), [&] { return round_ != round; })) {
        round = round_;
        entries = entries_;
        prepared.clear();
      }
    }
    if (stop.stop_requested()) return;
    ClusterNews news = ask(entries, prepared);
    news.round = round;
    heard_(news);
  }
}

ClusterNews ClusterWatch::ask(const Entries& entries, std::set<std::string>& prepared) {
  ClusterNews news;
  for (const config::ZeromqEntry& entry : entries) {
    if (prepared.contains(entry.topic)) continue;
    const Result<void> result = prepare_topic(client_, entry.topic, entries);
    if (result) {
      prepared.insert(entry.topic);
      continue;
    }
    news.error = result.error();
    if (!is_lack_of_room(result.error().reason)) break;
  }
  if (prepared.empty()) return news;
  const Result<Revision> revision = read_revision(client_, *prepared.begin());
  if (!revision) return {.error = news.error.value_or(revision.error())};
  return {.revision = *revision, .prepared = prepared, .error = news.error};
}

}  // namespace paxledger::zeromq
