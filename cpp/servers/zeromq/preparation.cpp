#include "servers/zeromq/preparation.hpp"

#include <algorithm>

#include "base/logging/log.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "client/bus/message_reads.hpp"
#include "client/bus/subscribers.hpp"
#include "client/bus/topic_edits.hpp"
#include "servers/zeromq/subscribers/since.hpp"

namespace paxledger::zeromq {
namespace {

Result<void> result_of(const client::Outcome& outcome) {
  if (outcome.ok()) return {};
  return outcome.error();
}

Error error_of(const config::ZeromqEntry& entry, Error error) {
  error.message = entry.label() + ": " + error.message;
  return error;
}

struct FoundTopic {
  bool is_new = false;
  bool has_reader = false;
  bool is_transient = false;
  bool is_default = false;  // its retention
  bool keeps_all = false;
  // The revision of a retention that a front of 0.6.0 may have chosen, and that nobody has set
  // since the upgrade.
  std::optional<Revision> former_default;
};

// The nodes answer this only for a topic whose messages are runs.
Result<void> await_conversion(client::Client& client, const std::string& topic) {
  const kv::MessageQuery query{.topic = topic, .kept_through = kv::kNumberMax, .count_max = 0};
  const auto read = client::await<Result<client::LoadedMessages>>([&](const auto& done) {
    spawn(client::read_messages(client::AsyncCalls(client), query, Duration::zero(), {}), done);
  });
  if (!read) return read.error();
  return {};
}

// The delete changes nothing, but it needs the right to write, and a mirror refuses it.
std::string survey_of(const kv::TopicKeys& topic) {
  kv::TransactionWriter writer;
  for (const std::string& key : {topic.retention_key(), topic.until_acked_key(),
                                 topic.transient_key(), topic.former_default_key()}) {
    writer.then({.keys = {key}});
  }
  for (const std::string& prefix :
       {topic.prefix, topic.groups_prefix(), topic.subscribers_prefix()})
    writer.then(
        {.keys = kv::Keys::of(kv::KeyRange::of_prefix(prefix)), .keys_only = true, .limit = 1});
  const std::string counters = std::string(kv::topic_of(topic.prefix)) + "#front/";
  return writer.then({.kind = kv::Step::Kind::remove, .keys = {counters}}).encode();
}

Result<FoundTopic> find_topic(client::Client& client, const kv::TopicKeys& topic) {
  const std::string survey = survey_of(topic);
  const client::Outcome outcome = client.commit(survey).get();
  RETURN_IF_ERROR(result_of(outcome));
  ASSIGN_OR_RETURN(read, kv::decode_results(survey, outcome.value.view()));

  enum Step : std::uint8_t { retention, until_acked, transient, mark, any_key, group, subscriber };
  const auto has = [&read](Step step) { return !read.results[step].entries.empty(); };
  FoundTopic found{.is_new = !has(any_key),
                   .has_reader = has(group) || has(subscriber),
                   .is_transient = has(transient),
                   .is_default = !has(retention) && !has(until_acked)};
  for (const kv::Entry& entry : read.results[retention].decode_entries()) {
    found.keeps_all = !has(until_acked) && entry.value == kv::Retention().encode();
    if (has(mark) && entry.revision < read.results[mark].decode_entries().front().revision)
      found.former_default = entry.revision;
  }
  return found;
}

Result<void> mark_transient(client::Client& client, const kv::TopicKeys& topic,
                            const FoundTopic& found) {
  using enum kv::Step::Kind;
  kv::TransactionWriter writer;
  if (found.former_default) {
    writer.when({.keys = {topic.retention_key()}, .number = found.former_default->value()})
        .then({remove, {topic.retention_key()}})
        .then({remove, {topic.former_default_key()}});
  }
  writer.then({put, {topic.transient_key()}, "true"});
  RETURN_IF_ERROR(result_of(client.commit(writer.encode()).get()));
  if (found.former_default) {
    logging::info("the topic {} now has the default retention, in place of the newest 1000",
                  printable(kv::topic_of(topic.prefix)));
  }
  return {};
}

void warn_of_growth(const std::string& topic, const FoundTopic& found) {
  const bool can_finish = found.has_reader || found.is_transient;
  if (!found.keeps_all && (!found.is_default || can_finish)) return;
  logging::warn("the topic {} grows until it is full; `paxledger topic {} {}` gives it a limit",
                printable(topic), shell_word(printable(topic, topic.size())),
                can_finish ? "--keep-default" : "--keep 1000");
}

Result<void> create_reader(client::Client& client, const config::ZeromqEntry& entry) {
  const auto create = [&](const client::SubscriberStart& start) {
    return result_of(client::await([&](const auto& done) {
      if (entry.group.empty()) {
        client::create_subscriber(client, {entry.topic, entry.subscriber}, start, done);
      } else {
        client::change_group(client, client::Topic(entry.topic), entry.group,
                             {client::Topic::Action::add_group}, done);
      }
    }));
  };
  Result<void> created = create(since_of(entry));
  // The history may be shorter than `since`.
  if (!created && created.error().code == ErrorCode::pruned) return create(client::kSinceAll);
  return created;
}

}  // namespace

Result<void> prepare_topic(client::Client& client, const std::string& topic,
                           const std::vector<config::ZeromqEntry>& entries) {
  const auto& first = *std::ranges::find(entries, topic, &config::ZeromqEntry::topic);
  const kv::TopicKeys keys(topic);
  if (const Result<void> converted = await_conversion(client, topic); !converted)
    return error_of(first, converted.error());
  Result<FoundTopic> found = find_topic(client, keys);
  if (!found) return error_of(first, found.error());

  for (const config::ZeromqEntry& entry : entries) {
    if (entry.topic != topic || (entry.group.empty() && entry.subscriber.empty())) continue;
    const Result<void> created = create_reader(client, entry);
    // A full cluster must not keep the workers from making room. The first reader tries again.
    // Until then, no message may count as finished.
    if (!created && is_lack_of_room(created.error().reason)) {
      found->is_new = false;
      found->former_default.reset();
    } else if (!created) {
      return error_of(entry, created.error());
    }
    found->has_reader = true;
  }
  if (!found->is_new && !found->former_default) {
    warn_of_growth(topic, *found);
    return {};
  }
  const Result<void> marked = mark_transient(client, keys, *found);
  if (marked || (found->has_reader && is_lack_of_room(marked.error().reason))) return {};
  return error_of(first, marked.error());
}

}  // namespace paxledger::zeromq
