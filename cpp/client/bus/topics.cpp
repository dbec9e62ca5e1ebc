#include "client/bus/topics.hpp"

#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/bus/subscribers.hpp"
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

// Reads the keys that mark messages as dead, and then the values of those messages.
Async<Result<DeadPage>> read_dead_letters(Client& client, kv::GroupKeys group, Revision from) {
  constexpr std::uint32_t kAtOnce = 64;
  const AsyncCalls calls(client);
  const CallOptions call{};
  const kv::KeyRange range = kv::numbered_keys(group.dead_prefix(), from);
  const std::string read = kv::TransactionWriter()
                               .then({.keys = {group.cursor_key()}})
                               .then({.keys = kv::Keys::of(range), .limit = kAtOnce})
                               .encode();
  const Outcome outcome = co_await calls.commit(read, call);
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(found, kv::decode_results(read, outcome.value.view()));
  const bool has_group = found.results[0].count > 0;
  if (!has_group) co_return kv::Refusal{Reason::no_group, {}, kv::group_of(group.prefix)}.error();
  const std::vector<kv::Entry> marks = found.results[1].decode_entries();
  if (marks.empty()) co_return DeadPage();

  std::vector<std::string> keys;
  keys.reserve(marks.size());
  for (const kv::Entry& mark : marks) {
    keys.push_back(kv::with_number(group.topic.message_prefix(), kv::number_in(mark.key)));
  }
  const auto read_values = [&](const Done<Entries>& done) {
    get_many(client, keys, kv::Consistency::linearizable, {}, call, done);
  };
  CO_ASSIGN_OR_RETURN(values, co_await result_of<Result<Entries>>(read_values));

  DeadPage page;
  if (found.results[1].more) page.next = kv::number_in(marks.back().key).next();
  for (std::size_t i = 0; i < marks.size(); ++i) {
    if (!values.items[i]) continue;  // The message has been deleted.
    page.messages.push_back(dead_message_of(marks[i]));
    page.messages.back().value = values.items[i]->value;
  }
  co_return std::move(page);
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

Result<void> check_message(const kv::Publication& message) {
  if (message.id.size() > kv::kLabelBytesMax) {
    return Error{ErrorCode::bad_request,
                 "invalid message: its id may have 300 bytes, and its delay 365 days"};
  }
  if (message.value.size() <= kv::kValueBytesMax) return {};
  return Error{ErrorCode::too_large, "the messages take " + std::to_string(message.value.size()) +
                                         " bytes; at most " + std::to_string(kv::kValueBytesMax) +
                                         " are allowed"};
}

bool MessageBatch::add(const kv::Publication& message) {
  constexpr std::size_t kBytesMax = std::size_t{512} << 10;
  if (count_ == kv::kMessagesAtOnceMax ||
      (count_ > 0 && list_.size() + message.value.size() > kBytesMax))
    return false;
  message.append_to(list_);
  ++count_;
  return true;
}

void MessageBatch::send(Client& client, const CallOptions& call, Client::Callback done,
                        const std::vector<Guard>& guards) {
  std::string body = std::exchange(list_, {});
  const std::string conditions =
      guards.empty() ? "" : guarded(guards, kv::TransactionWriter().encode());
  body.insert(0, conditions);
  auto finish = [count = std::exchange(count_, 0), guards,
                 done = std::move(done)](Outcome outcome) {
    if (!outcome.ok() || outcome.value.empty()) return done(std::move(outcome));
    const auto published =
        kv::Publish::Published::of(outcome.value.view(), outcome.revision, count);
    const Result<void> held = check_guards(guards, published.results);
    if (!held) return done(Outcome::of(held.error()));
    outcome.revision = published.numbers.back();
    done(std::move(outcome));
  };
  client.execute(kv::Publish{body, conditions.size()}, call, std::move(finish));
}

void Topic::publish(Client& client, kv::Publication message, const CallOptions& call,
                    Client::Callback done, const std::vector<Guard>& guards) const {
  if (const auto fits = check_message(message); !fits) return done(Outcome::of(fits.error()));
  message.topic = keys_.prefix;
  MessageBatch batch;
  std::ignore = batch.add(message);
  batch.send(client, call, std::move(done), guards);
}

void Topic::retain(Client& client, const kv::Retention& retention, Client::Callback done) const {
  const kv::EditTopic::Edit edit{
      retention.until_acked ? Action::retain_until_acked : Action::retain, retention.keep,
      retention.keep_for_ms};
  client.execute(kv::EditTopic{{keys_.prefix, edit.encode()}}, {}, std::move(done));
}

void Topic::edit_group(Client& client, std::string_view group, const kv::EditTopic::Edit& edit,
                       const Client::Callback& done) const {
  spawn(edit_until_done(client, kv::GroupKeys(keys_, group).prefix, edit), done);
}

void Topic::purge(Client& client, const Client::Callback& done) const {
  spawn(edit_until_done(client, keys_.prefix, {Action::purge, 0, UINT64_MAX}), done);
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
