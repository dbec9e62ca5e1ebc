#include "servers/zeromq/cluster_watch.hpp"

#include <condition_variable>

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

ClusterWatch::ClusterWatch(client::Client& client, std::vector<config::ZeromqEntry> entries,
                           std::function<void(const ClusterNews&)> heard)
    : client_(client),
      entries_(std::move(entries)),
      heard_(std::move(heard)),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void ClusterWatch::run(const std::stop_token& stop) {
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  while (!stop.stop_requested()) {
    heard_(ask());
    stopped.wait_for(lock, stop, std::chrono::seconds(1), [] { return false; });
  }
}

ClusterNews ClusterWatch::ask() {
  ClusterNews news;
  for (const config::ZeromqEntry& entry : entries_) {
    if (prepared_.contains(entry.topic)) continue;
    const Result<void> prepared = prepare_topic(client_, entry.topic, entries_);
    if (prepared) {
      prepared_.insert(entry.topic);
      continue;
    }
    news.error = prepared.error();
    if (!is_lack_of_room(prepared.error().reason)) break;
  }
  if (prepared_.empty()) return news;
  const Result<Revision> revision = read_revision(client_, *prepared_.begin());
  if (!revision) return {.error = news.error.value_or(revision.error())};
  return {*revision, prepared_, news.error};
}

}  // namespace paxledger::zeromq
