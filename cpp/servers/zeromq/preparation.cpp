#include "servers/zeromq/preparation.hpp"

#include <algorithm>

#include "base/logging/log.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "client/bus/subscribers.hpp"
#include "client/bus/topic_edits.hpp"
#include "servers/zeromq/subscribers/since.hpp"

namespace paxledger::zeromq {
namespace {

// The retention until the topic has a group. Subscribers read older messages from the history.
constexpr std::uint64_t kMessagesKept = 1000;

Result<void> result_of(const client::Outcome& outcome) {
  if (outcome.ok()) return {};
  return outcome.error();
}

Error error_of(const config::ZeromqEntry& entry, Error error) {
  error.message = entry.label() + ": " + error.message;
  return error;
}

// The delete changes nothing, but it needs the right to write, and a mirror refuses it.
std::string survey_of(std::string_view topic) {
  const kv::TopicKeys keys(topic);
  const kv::KeyRange messages = keys.messages();
  const kv::KeyRange groups = kv::KeyRange::of_prefix(keys.groups_prefix());
  return kv::TransactionWriter()
      .then({.keys = {keys.retention_key()}})
      .then({.keys = {keys.until_acked_key()}})
      .then({.keys = kv::Keys::of(messages), .keys_only = true, .limit = 1})
      .then({.keys = kv::Keys::of(groups), .keys_only = true, .limit = 1})
      .then({.kind = kv::Step::Kind::remove, .keys = {std::string(topic) + "#front/"}})
      .encode();
}

Result<void> choose_retention(client::Client& client, const std::string& topic, bool has_group) {
  const std::string survey = survey_of(topic);
  const client::Outcome outcome = client.commit(survey).get();
  RETURN_IF_ERROR(result_of(outcome));
  ASSIGN_OR_RETURN(found, kv::decode_results(survey, outcome.value.view()));

  const auto is_empty = [](const kv::StepResult& step) { return step.entries.empty(); };
  if (std::ranges::all_of(found.results, is_empty)) {
    const client::Topic fresh(topic);
    return result_of(client::await([&](const auto& done) {
      if (has_group) return client::change_retention(client, fresh, {.until_acked = true}, done);
      return client::set_provisional_retention(client, fresh, kMessagesKept, done);
    }));
  }

  bool has_limit = !is_empty(found.results[1]);
  for (const kv::Entry& entry : found.results[0].decode_entries()) {
    const Result<kv::Retention> retention = kv::Retention::parse(entry.value);
    has_limit = has_limit || (retention && (retention->keep > 0 || retention->keep_for_ms > 0));
  }
  if (!has_limit) {
    logging::warn("the topic {} grows without a limit; `paxledger topic {} {}` gives it one",
                  printable(topic), shell_word(printable(topic, topic.size())),
                  has_group || !is_empty(found.results[3]) ? "--until-acked" : "--keep 1000");
  }
  return {};
}

Result<void> create_reader(client::Client& client, const config::ZeromqEntry& entry) {
  if (entry.group.empty() && entry.subscriber.empty()) return {};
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
  const bool has_group = std::ranges::any_of(entries, [&](const config::ZeromqEntry& entry) {
    return entry.topic == topic && !entry.group.empty();
  });
  bool has_retention = false;
  for (const config::ZeromqEntry& entry : entries) {
    if (entry.topic != topic) continue;
    if (!std::exchange(has_retention, true)) {
      const Result<void> chosen = choose_retention(client, topic, has_group);
      if (!chosen) return error_of(entry, chosen.error());
    }
    // A full cluster must not keep the workers from making room. The first reader tries again.
    const Result<void> created = create_reader(client, entry);
    if (!created && created.error().reason != Reason::data_limit)
      return error_of(entry, created.error());
  }
  return {};
}

Result<bool> review_retention(client::Client& client, const std::string& topic) {
  return client::await<Result<bool>>([&](const auto& done) {
    spawn(
        client::review_provisional_retention(client::AsyncCalls(client), kv::TopicKeys(topic), {}),
        done);
  });
}

}  // namespace paxledger::zeromq
