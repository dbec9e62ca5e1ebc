// Lists and cancels the delayed messages of a topic.
//
// Each is one key `delayed/DUE/N`, which the leader deletes when it publishes the message. So both
// need only ordinary reads and deletes, and a message is either cancelled or published.
#include <algorithm>

#include "base/try.hpp"
#include "client/bus/topics.hpp"
#include "client/transport/async_calls.hpp"

namespace paxledger::client {
namespace {

struct DelayedKeys {
  std::vector<std::string> keys;
  std::string next;  // empty at the end
  // The topic's timer at the revision of `keys` (kv::TopicClock).
  std::uint64_t alarm = 0;
  LeaseId timer;
};

Async<Result<DelayedKeys>> read_delayed_keys(Client& client, const kv::TopicKeys& topic,
                                             const std::string& from, std::uint32_t count_max) {
  const AsyncCalls calls(client);
  const CallOptions call{};
  kv::KeyRange range = kv::KeyRange::of_prefix(topic.delayed_prefix());
  range.from = std::max(range.from, from);
  const std::string read =
      kv::TransactionWriter()
          .then({.keys = {topic.timer_key()}})
          .then({.keys = kv::Keys::of(range), .keys_only = true, .limit = count_max})
          .encode();
  const Outcome outcome = co_await calls.commit(read, call);
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(found, kv::decode_results(read, outcome.value.view()));
  DelayedKeys page;
  for (const kv::Entry& timer : found.results[0].decode_entries()) {
    page.alarm = kv::decimal_in(timer.value);
    page.timer = timer.lease;
  }
  for (const kv::Entry& entry : found.results[1].decode_entries())
    page.keys.emplace_back(entry.key);
  if (found.results[1].more && !page.keys.empty()) page.next = page.keys.back() + '\0';
  co_return std::move(page);
}

// Returns the time on the topic's clock, or nothing if that timer is gone.
Async<Result<std::optional<std::uint64_t>>> read_topic_clock(Client& client,
                                                             const DelayedKeys& found) {
  const AsyncCalls calls(client);
  const CallOptions call{};
  const kv::LeaseQuery query{.first = found.timer, .count_max = 1};
  CO_ASSIGN_OR_RETURN(page, co_await calls.leases(query, call));
  std::optional<std::uint64_t> now;
  if (!page.leases.empty() && page.leases.front().id == found.timer)
    now = found.alarm - std::min(found.alarm, page.leases.front().left_ms * 1000);
  co_return now;
}

Async<Result<DelayedPage>> read_delayed(Client& client, kv::TopicKeys topic, std::string from) {
  constexpr std::uint32_t kAtOnce = 64;
  constexpr int kTriesMax = 3;
  DelayedKeys found;
  std::optional<std::uint64_t> clock;
  for (int tries = 0; !clock && tries < kTriesMax; ++tries) {
    CO_ASSIGN_OR_RETURN(keys, co_await read_delayed_keys(client, topic, from, kAtOnce));
    found = std::move(keys);
    if (found.keys.empty()) co_return DelayedPage();
    CO_ASSIGN_OR_RETURN(time, co_await read_topic_clock(client, found));
    clock = time;
  }
  // A timer that is replaced that often is always about to ring.
  const std::uint64_t now = clock.value_or(found.alarm);

  const auto read_values = [&](const Done<Entries>& done) {
    get_many(client, found.keys, kv::Consistency::linearizable, {}, {}, done);
  };
  CO_ASSIGN_OR_RETURN(values, co_await result_of<Result<Entries>>(read_values));
  DelayedPage page{.next = found.next};
  for (std::size_t i = 0; i < found.keys.size(); ++i) {
    if (!values.items[i]) continue;  // The message has become due, or was cancelled.
    const std::string_view key = found.keys[i];
    const std::uint64_t due = kv::decimal_in(key.substr(topic.delayed_prefix().size()));
    const std::uint64_t left_ms = (due - std::min(due, now)) / 1000;
    page.messages.push_back({kv::number_in(key), due, left_ms, values.items[i]->value});
  }
  co_return std::move(page);
}

Async<Outcome> cancel_delayed(Client& client, kv::TopicKeys topic, Revision number,
                              std::uint64_t due) {
  constexpr std::uint32_t kAtOnce = 3000;  // keys that fit one reply, even with the longest name
  std::string key = due == 0 ? "" : topic.delayed_key(due, number);
  for (std::string from; key.empty();) {
    const Result<DelayedKeys> page = co_await read_delayed_keys(client, topic, from, kAtOnce);
    if (!page) co_return Outcome::of(page.error());
    const auto found = std::ranges::find(page->keys, number, kv::number_in);
    if (found != page->keys.end()) key = *found;
    if (key.empty() && page->next.empty()) co_return Outcome();
    from = page->next;
  }
  const AsyncCalls calls(client);
  const CallOptions call{};
  const kv::Operation command = kv::Remove{key};
  Outcome outcome = co_await calls.execute(command, call);
  if (outcome.code == ErrorCode::not_found) co_return Outcome();
  outcome.count = outcome.ok() ? 1 : 0;
  co_return std::move(outcome);
}

}  // namespace

void Topic::delayed(Client& client, std::string from, const Done<DelayedPage>& done) const {
  spawn(read_delayed(client, keys_, std::move(from)), done);
}

void Topic::cancel(Client& client, Revision number, std::uint64_t due,
                   const Client::Callback& done) const {
  spawn(cancel_delayed(client, keys_, number, due), done);
}

}  // namespace paxledger::client
