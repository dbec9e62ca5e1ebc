#include "client/bus/topics.hpp"

#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/bus/message_reads.hpp"
#include "client/bus/publish_joiner.hpp"
#include "client/bus/subscribers.hpp"
#include "client/bus/upload.hpp"
#include "client/transport/async_calls.hpp"

namespace paxledger::client {
namespace {

// One command changes a bounded number of messages, and says where the next must continue.
Async<Outcome> edit_until_done(Client& client, std::string prefix, kv::EditTopic::Edit edit) {
  const AsyncCalls calls(client);
  const CallOptions call{};
  std::uint64_t count = 0;
  for (;;) {
    const std::string body = edit.encode();
    const kv::Operation command = kv::EditTopic{{prefix, body}};
    Outcome outcome = co_await calls.execute(command, call);
    const auto edited = kv::EditTopic::Edited::of(outcome.ok() ? outcome.value.view() : "");
    count += edited.count;
    outcome.count = count;
    if (!outcome.ok() && count > 0)
      outcome.message += " (" + std::to_string(count) + " messages were done before that)";
    if (edited.next == Revision(0)) co_return std::move(outcome);
    edit.first = edited.next.value();
    // Leave later messages alone, or busy publishers would keep this running.
    edit.second = std::min(edit.second, outcome.revision.value());
  }
}

// Returns the numbers of the marks up to the first large message, which bounds the size of a page.
std::vector<kv::NumberRange> numbers_for_page(const std::vector<kv::Entry>& marks,
                                              const kv::StepResult& large) {
  const std::vector<kv::Entry> keys = large.decode_entries();
  std::vector<kv::NumberRange> numbers;
  for (const kv::Entry& mark : marks) {
    const Revision number = kv::number_in(mark.key);
    numbers.push_back({number, number});
    const auto is_this = [number](const kv::Entry& key) {
      return kv::number_in(key.key) == number;
    };
    const bool is_unknown = large.more && !keys.empty() && number > kv::number_in(keys.back().key);
    if (is_unknown || std::ranges::any_of(keys, is_this)) break;
  }
  return numbers;
}

// Reads the keys that mark messages as dead, and then the values of those messages.
Async<Result<DeadPage>> read_dead_letters(Client& client, kv::GroupKeys group, Revision from) {
  constexpr std::uint32_t kAtOnce = 64;
  const AsyncCalls calls(client);
  const CallOptions call{};
  const kv::KeyRange range = kv::numbered_keys(group.dead_prefix(), from);
  const kv::KeyRange large = kv::numbered_keys(group.topic.large_prefix(), from);
  const std::string read =
      kv::TransactionWriter()
          .then({.keys = {group.cursor_key()}})
          .then({.keys = kv::Keys::of(range), .limit = kAtOnce})
          .then({.keys = kv::Keys::of(large), .keys_only = true, .limit = kAtOnce})
          .encode();
  const Outcome outcome = co_await calls.commit(read, call);
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(found, kv::decode_results(read, outcome.value.view()));
  const bool has_group = found.results[0].count > 0;
  if (!has_group) co_return kv::Refusal{Reason::no_group, {}, kv::group_of(group.prefix)}.error();
  const std::vector<kv::Entry> marks = found.results[1].decode_entries();
  if (marks.empty()) co_return DeadPage();

  const std::vector<kv::NumberRange> numbers = numbers_for_page(marks, found.results[2]);
  const std::string name(kv::topic_of(group.prefix));
  const SharedBytes no_page;
  CO_ASSIGN_OR_RETURN(loaded, co_await read_kept_messages(calls, name, numbers, no_page, call));

  DeadPage page;
  if (found.results[1].more || numbers.size() < marks.size())
    page.next = numbers.back().last.next();
  auto message = loaded.page.messages.begin();
  for (const kv::Entry& mark : marks) {
    // A message that has been deleted is not there.
    if (message == loaded.page.messages.end() || message->number != kv::number_in(mark.key))
      continue;
    page.messages.push_back(dead_message_of(mark));
    page.messages.back().value = SharedBytes::copy_of((message++)->value);
  }
  co_return std::move(page);
}

// The strings own what the publication would only point to.
Async<Outcome> publish_in_parts(Client& client, std::string topic, SharedBytes value,
                                std::string id, std::uint64_t id_ms, CallOptions call,
                                std::vector<Guard> guards) {
  const Result<std::string> manifest = co_await upload_parts(client, topic, value, call);
  if (!manifest) co_return Outcome::of(manifest.error());
  MessageBatch batch;
  std::ignore = batch.add({topic, *manifest, 0, id, id_ms, true});
  const auto send = [&](const Client::Callback& done) { batch.send(client, call, done, guards); };
  Outcome outcome = co_await result_of<Outcome>(send);
  // With an id, it may have been a duplicate, which adopts no parts.
  if (!outcome.ok() || !id.empty()) discard_parts(client, topic, *manifest);
  co_return std::move(outcome);
}

Async<Outcome> remove_prefixes(Client& client, const std::vector<std::string>& prefixes,
                               const CallOptions& call) {
  const AsyncCalls calls(client);
  kv::TransactionWriter writer;
  for (const std::string& prefix : prefixes) {
    writer.then({kv::Step::Kind::remove, kv::Keys::of(kv::KeyRange::of_prefix(prefix))});
  }
  const std::string removes = writer.encode();
  Outcome outcome = co_await calls.commit(removes, call);
  if (!outcome.ok()) co_return std::move(outcome);
  const auto removed = kv::decode_results(removes, outcome.value.view());
  if (!removed) co_return Outcome::of(removed.error());
  for (const kv::StepResult& each : removed->results) outcome.count += each.count;
  co_return std::move(outcome);
}

Async<Outcome> remove_topic(Client& client, kv::TopicKeys topic, CallOptions call) {
  const std::string_view name = kv::topic_of(topic.prefix);
  std::vector<std::string> prefixes;
  prefixes.push_back(topic.prefix);
  prefixes.push_back(SubscriberKeys::prefix_of(name));
  prefixes.push_back(reply_prefix_of(name));
  Outcome outcome = co_await remove_prefixes(client, prefixes, call);
  if (outcome.code != ErrorCode::unauthorized) co_return std::move(outcome);
  // A user whose prefix is that of the topic's own keys may delete these.
  prefixes.resize(1);
  outcome = co_await remove_prefixes(client, prefixes, call);
  co_return std::move(outcome);
}

// The groups of one topic may be spread over several pages.
void append_topics(kv::TopicPage& all, kv::TopicPage page) {
  for (kv::TopicStatus& topic : page.topics) {
    if (all.topics.empty() || all.topics.back().name != topic.name) {
      all.topics.push_back(std::move(topic));
    } else {
      std::ranges::move(topic.groups, std::back_inserter(all.topics.back().groups));
    }
  }
  all.version = page.version;
  all.next = std::move(page.next);
}

Async<Result<kv::TopicPage>> read_topics(Client& client, std::string prefix, CallOptions call,
                                         std::size_t pages_max) {
  const AsyncCalls calls(client);
  kv::TopicPage all;
  for (std::size_t pages = 1;; ++pages) {
    const kv::TopicQuery query{prefix, all.next};
    CO_ASSIGN_OR_RETURN(page, co_await calls.topics(query, call));
    append_topics(all, std::move(page));
    if (all.next.empty() || pages == pages_max) co_return std::move(all);
  }
}

}  // namespace

DeadMessage dead_message_of(const kv::Entry& mark) {
  const std::string_view detail = kv::detail_in(mark);
  const auto error = detail.starts_with('"') ? json::parse<nlohmann::json>(detail) : nullptr;
  return {kv::number_in(mark.key),
          {},
          kv::attempts_in(mark),
          error.is_string() ? error.get<std::string>() : printable(detail)};
}

std::string reply_prefix_of(std::string_view topic) {
  return std::string(topic) + "#reply/";
}

void Topic::publish(Client& client, kv::Publication message, const CallOptions& call,
                    Client::Callback done, const std::vector<Guard>& guards) const {
  if (const auto fits = check_message(message); !fits) return done(Outcome::of(fits.error()));
  message.topic = keys_.prefix;
  if (!is_sent_in_parts(message))
    return PublishJoiner::publish(client, message, call, std::move(done), guards);
  spawn(publish_in_parts(client, keys_.prefix, SharedBytes::copy_of(message.value),
                         std::string(message.id), message.id_ms, call, guards),
        std::move(done));
}

void Topic::retain(Client& client, const kv::Retention& retention, Client::Callback done) const {
  kv::EditTopic::Edit edit{Action::retain, retention.keep, retention.keep_for_ms};
  if (retention.until_acked) edit.action = Action::retain_until_acked;
  if (retention.is_default) edit = {Action::retain_default};
  client.execute(kv::EditTopic{{keys_.prefix, edit.encode()}}, {}, std::move(done));
}

void Topic::count(Client& client, const CallOptions& call, const Client::Callback& done) const {
  client.topics({keys_.prefix}, call, [done](const Result<kv::TopicPage>& page) {
    if (!page) return done(Outcome::of(page.error()));
    done({.count = page->topics.empty() ? 0 : page->topics.front().messages});
  });
}

void Topic::edit_group(Client& client, std::string_view group, const kv::EditTopic::Edit& edit,
                       const Client::Callback& done) const {
  spawn(edit_until_done(client, kv::GroupKeys(keys_, group).prefix, edit), done);
}

void Topic::purge(Client& client, const Client::Callback& done, kv::NumberRange numbers) const {
  const kv::EditTopic::Edit edit{Action::purge, numbers.first.value(), numbers.last.value()};
  spawn(edit_until_done(client, keys_.prefix, edit), done);
}

void Topic::remove(Client& client, const CallOptions& call, const Client::Callback& done) const {
  spawn(remove_topic(client, keys_, call), done);
}

void Topic::dead(Client& client, std::string_view group, Revision from,
                 const Done<DeadPage>& done) const {
  spawn(read_dead_letters(client, kv::GroupKeys(keys_, group), from), done);
}

void list_topics(Client& client, const std::string& prefix, const CallOptions& call,
                 const Done<kv::TopicPage>& done, std::size_t pages_max) {
  spawn(read_topics(client, prefix, call, pages_max), done);
}

std::optional<double> oldest_age_of(const kv::GroupStatus& group) {
  return group.oldest_age_s(os::wall_now().microseconds() / 1000);
}

}  // namespace paxledger::client
