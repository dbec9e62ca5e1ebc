#include "client/coordination/topics.hpp"

#include <nlohmann/json.hpp>

#include "client/coordination/compat/old_topics.hpp"
#include "json/text.hpp"

namespace paxledger::client {
namespace {

DeadMessage dead_message_of(const kv::Entry& mark) {
  const std::string_view detail = kv::detail_in(mark);
  const auto error = detail.starts_with('"') ? json::parse<nlohmann::json>(detail) : nullptr;
  return {kv::number_in(mark.key),
          {},
          kv::attempts_in(mark),
          error.is_string() ? error.get<std::string>() : printable(detail)};
}

}  // namespace

bool MessageBatch::add(const kv::Publication& message) {
  constexpr std::size_t kBytesMax = std::size_t{512} << 10;
  if (count_ == kv::kMessagesAtOnceMax ||
      (count_ > 0 && list_.size() + message.value.size() > kBytesMax))
    return false;
  message.append_to(list_);
  ++count_;
  return true;
}

void MessageBatch::send(Client& client, const CallOptions& call, Client::Callback done) {
  const std::string list = std::exchange(list_, {});
  client.execute(kv::Publish{list, 0}, call,
                 [count = std::exchange(count_, 0), done = std::move(done)](Outcome outcome) {
                   if (outcome.ok() && !outcome.value.empty())
                     outcome.revision =
                         kv::Publish::Published::of(outcome.value.view(), outcome.revision, count)
                             .numbers.back();
                   done(std::move(outcome));
                 });
}

void Topic::publish(Client& client, kv::Publication message, const CallOptions& call,
                    Client::Callback done) const {
  message.topic = keys_.prefix;
  MessageBatch batch;
  std::ignore = batch.add(message);
  if (message.delay_ms != 0 || !message.id.empty())
    return batch.send(client, call, std::move(done));
  auto send = [&client, keys = keys_, value = std::string(message.value), batch = std::move(batch),
               done = std::move(done)](const Result<bool>& has_commands,
                                       const CallOptions& rest) mutable {
    if (!has_commands) return done(Outcome::of(has_commands.error()));
    *has_commands ? batch.send(client, rest, std::move(done))
                  : publish_by_recipe(client, keys, value, rest, std::move(done));
  };
  ask_for_topic_commands(client, keys_, call, std::move(send));
}

void Topic::retain(Client& client, const kv::Retention& retention, Client::Callback done) const {
  const auto send = [&client, keys = keys_, retention, done = std::move(done)](
                        const Result<bool>& has_commands, const CallOptions& rest) {
    if (!has_commands) return done(Outcome::of(has_commands.error()));
    if (!*has_commands && !retention.until_acked)
      return retain_by_recipe(client, keys, retention, done);
    const kv::EditTopic::Edit edit{
        retention.until_acked ? Action::retain_until_acked : Action::retain, retention.keep,
        retention.keep_for_ms};
    client.execute(kv::EditTopic{{keys.prefix, edit.encode()}}, rest, done);
  };
  ask_for_topic_commands(client, keys_, {}, send);
}

void Topic::edit_group(Client& client, std::string_view group, const kv::EditTopic::Edit& edit,
                       const Client::Callback& done, std::uint64_t count) const {
  const auto go_on = [=, &client, topic = *this, name = std::string(group)](Outcome outcome) {
    const auto edited = kv::EditTopic::Edited::of(outcome.ok() ? outcome.value.view() : "");
    outcome.count = count + edited.count;
    if (edited.next == Revision(0)) return done(std::move(outcome));
    topic.edit_group(client, name, {edit.action, edited.next.value(), edit.second}, done,
                     outcome.count);
  };
  client.execute(kv::EditTopic{{kv::GroupKeys(keys_, group).prefix, edit.encode()}}, {}, go_on);
}

void Topic::dead(Client& client, std::string_view group, Revision from,
                 const Done<DeadPage>& done) const {
  constexpr std::uint32_t kAtOnce = 64;
  const kv::GroupKeys keys(keys_, group);
  const std::string read =
      kv::TransactionWriter()
          .then({.keys = {keys.cursor_key()}})
          .then(
              {.keys = kv::Keys::of(kv::numbered_keys(keys.dead_prefix(), from)), .limit = kAtOnce})
          .encode();
  client.commit(read, {}, [&client, keys, read, done](const Outcome& outcome) {
    const auto found =
        outcome.ok() ? kv::decode_results(read, outcome.value.view()) : outcome.error();
    if (!found) return done(found.error());
    if (found->results[0].count == 0)
      return done(kv::Refusal{Reason::no_group, {}, kv::group_of(keys.prefix)}.error());
    std::vector<DeadMessage> marks;
    std::vector<std::string> wanted;
    for (const kv::Entry& mark : found->results[1].decode_entries())
      wanted.push_back(kv::with_number(keys.topic.message_prefix(),
                                       marks.emplace_back(dead_message_of(mark)).number));
    if (marks.empty()) return done(DeadPage());
    const auto fill = [marks, done, more = found->results[1].more](const Result<Entries>& values) {
      if (!values) return done(values.error());
      DeadPage page{.next = more ? marks.back().number.next() : Revision(0)};
      for (std::size_t i = 0; i < marks.size(); ++i) {
        if (values->items[i]) page.messages.emplace_back(marks[i]).value = values->items[i]->value;
      }
      done(std::move(page));
    };
    get_many(client, std::move(wanted), kv::Consistency::linearizable, {}, {}, fill);
  });
}

WatchQuery Topic::messages(bool skips_old) const {
  const auto filter = [](Changes& changes) {
    for (Change& change : changes) change.entry.revision = kv::number_in(change.entry.key);
    std::erase_if(changes, [](const Change& change) {
      return change.deleted || change.entry.revision == Revision(0);
    });
  };
  return {.range = keys_.messages(), .initial = !skips_old, .filter = filter};
}

void list_topics(Client& client, const std::string& prefix, const CallOptions& call,
                 const Done<kv::TopicPage>& done, std::size_t pages_max, kv::TopicPage found) {
  const kv::TopicQuery query{prefix, found.next};
  const auto take = [=, &client, all = std::make_shared<kv::TopicPage>(std::move(found))](
                        Result<kv::TopicPage> page) {
    if (!page) return done(page.error());
    for (kv::TopicStatus& topic : page->topics) {
      if (all->topics.empty() || all->topics.back().name != topic.name) {
        all->topics.push_back(std::move(topic));
      } else {
        std::ranges::move(topic.groups, std::back_inserter(all->topics.back().groups));
      }
    }
    all->next = page->next;
    if (all->next.empty() || pages_max == 1) return done(std::move(*all));
    list_topics(client, prefix, call, done, pages_max - 1, std::move(*all));
  };
  client.topics(query, call, [=, &client](Result<kv::TopicPage> page) {
    if (page || !is_too_old(page.error())) return take(std::move(page));
    client.on_file_thread([=, &client] { take(list_topics_by_scans(client, query, call)); });
  });
}

std::optional<double> oldest_age_of(const kv::GroupStatus& group) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return group.oldest_age_s(static_cast<std::uint64_t>(now / std::chrono::milliseconds(1)));
}

}  // namespace paxledger::client
