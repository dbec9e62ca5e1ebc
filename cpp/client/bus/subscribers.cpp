#include "client/bus/subscribers.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/bus/all_messages.hpp"
#include "client/bus/history_start.hpp"
#include "client/bus/message_reads.hpp"
#include "client/bus/topics.hpp"

namespace paxledger::client {
namespace {

// Returns the place for the messages that the topic keeps, and all later ones. Those that are
// dropped before the subscriber reads them come from the history. But the history cannot tell them
// from the ones that are dropped by now, so up to the last of these it gets only what is kept.
Async<Result<StoredPlace>> place_before_kept(Background& background, const std::string& topic,
                                             CallOptions call) {
  const AsyncCalls calls(background);
  const Revision beginning(0);
  CO_ASSIGN_OR_RETURN(kept, co_await look_at_kept(calls, topic, beginning, call));
  if (kept.first == Revision(0)) co_return StoredPlace{.after = kept.present};
  StoredPlace place{.after = kv::number_before(kept.first), .kept_through = kept.dropped_through};
  // The same holds for messages that are older than the history. On full disks its start is
  // unknown.
  const Result<HistoryStart> history = co_await find_history_start(background, place.after, call);
  if (history) place.kept_through = std::max(place.kept_through, history->revision);
  if (!history && history.error().code != ErrorCode::repairing) co_return history.error();
  co_return place;
}

// Returns the place for all messages of the history, and for the older ones that the topic keeps.
Async<Result<StoredPlace>> place_before_all(Background& background, const std::string& topic,
                                            CallOptions call) {
  const AsyncCalls calls(background);
  const Revision beginning(0);
  CO_ASSIGN_OR_RETURN(history, co_await find_history_start(background, beginning, call));
  CO_ASSIGN_OR_RETURN(kept, co_await look_at_kept(calls, topic, beginning, call));
  if (kept.first == Revision(0) || kept.first > history.revision)
    co_return StoredPlace{.after = history.revision};
  co_return StoredPlace{.after = kv::number_before(kept.first), .kept_through = history.revision};
}

// Returns the place at which a subscriber begins. `present` is a recent revision.
Async<Result<StoredPlace>> place_at(Background& background, const std::string& topic,
                                    const SubscriberStart& start, Revision present,
                                    CallOptions call) {
  if (!start) co_return co_await place_before_kept(background, topic, call);
  if (start->is_present()) co_return StoredPlace{.after = present};
  if (*start == kSinceAll) co_return co_await place_before_all(background, topic, call);
  const AsyncCalls calls(background);
  const kv::DiffQuery query{.since = *start, .until = *start, .limit = 0};
  const Result<kv::DiffPage> page = co_await calls.diff(query, call);
  if (!page) co_return with_way_to_the_rest(page.error());
  co_return StoredPlace{.after = page->until};
}

// Writes the place if the subscriber exists, or else if it does not. Returns whether it has.
Async<Result<bool>> write_place(std::shared_ptr<Background> background, SubscriberKeys keys,
                                SubscriberStart start, bool must_exist) {
  const AsyncCalls calls(*background);
  const CallOptions call = CallOptions().tied();
  StateReader state(*background, call);
  CO_ASSIGN_OR_RETURN(entry, co_await state.get(keys.place));
  if (entry.has_value() != must_exist) co_return false;

  const Revision present = state.revision();
  CO_ASSIGN_OR_RETURN(place, co_await place_at(*background, keys.topic, start, present, call));
  const std::string value = place.encode();
  const std::string marker = SubscriberKeys::marker_of(keys.topic);
  const std::string write =
      kv::TransactionWriter()
          .when({.target = kv::Condition::Target::count,
                 .keys = {keys.place},
                 .number = must_exist ? 1U : 0U})
          .then({.kind = kv::Step::Kind::put, .keys = {keys.place}, .value = value})
          .then({.kind = kv::Step::Kind::put, .keys = {marker}, .value = "true"})
          .encode();
  const Outcome outcome = co_await calls.commit(write, call);
  if (!outcome.ok()) co_return outcome.error();
  const bool has_condition_held = kv::choices_of(outcome.value.view()).empty();
  co_return has_condition_held;
}

}  // namespace

SubscriberKeys::SubscriberKeys(std::string_view its_topic, std::string_view its_name)
    : topic(its_topic),
      name(its_name),
      place(prefix_of(topic) + name),
      // Nodes admit the keys below "#lock/" at the data limit too.
      lock(topic + "#lock/subscriber/" + name) {}

std::string SubscriberKeys::prefix_of(std::string_view topic) {
  return std::string(topic) + "#subscriber/";
}

std::string SubscriberKeys::marker_of(std::string_view topic) {
  return kv::TopicKeys(topic).prefix + "subscribed";
}

Error SubscriberKeys::missing() const {
  return {ErrorCode::not_found,
          "the topic " + in_quotes(topic) + " has no subscriber " + in_quotes(name)};
}

Error SubscriberKeys::invalid() const {
  return {ErrorCode::bad_request,
          "the key " + in_quotes(place) + " holds no place; rewind or remove the subscriber"};
}

std::string StoredPlace::encode() const {
  return kv::with_number(R"({"after":")", after) +
         kv::with_number(R"(","kept_through":")", kept_through) +
         kv::with_number(R"(","token":")", token) + kv::with_number(R"(","received":")", received) +
         R"("})";
}

std::optional<StoredPlace> StoredPlace::parse(std::string_view value) {
  std::string_view rest = value;
  const auto next_number = [&rest] {
    rest.remove_prefix(std::min(rest.find('0'), rest.size()));
    const std::string_view digits = rest.substr(0, kv::kNumberDigits);
    rest.remove_prefix(digits.size());
    return kv::number_in(digits);
  };
  const StoredPlace read{next_number(), next_number(), next_number(), next_number()};
  return read.encode() == value ? std::optional(read) : std::nullopt;
}

void create_subscriber(Client& client, const SubscriberKeys& keys, const SubscriberStart& start,
                       const Client::Callback& done) {
  const auto held = client.background()->lock();
  spawn(write_place(client.background(), keys, start, false), [done](const Result<bool>& wrote) {
    done(wrote ? Outcome{.count = *wrote ? 1U : 0U} : Outcome::of(wrote.error()));
  });
}

void rewind_subscriber(Client& client, const SubscriberKeys& keys, const SubscriberStart& start,
                       const Client::Callback& done) {
  const auto held = client.background()->lock();
  spawn(write_place(client.background(), keys, start, true),
        [done, missing = keys.missing()](const Result<bool>& wrote) {
          if (!wrote) return done(Outcome::of(wrote.error()));
          done(*wrote ? Outcome{.count = 1} : Outcome::of(missing));
        });
}

void remove_subscriber(Client& client, const SubscriberKeys& keys, const Client::Callback& done) {
  using enum kv::Condition::Target;
  const kv::KeyRange all = kv::KeyRange::of_prefix(SubscriberKeys::prefix_of(keys.topic));
  const std::string marker = SubscriberKeys::marker_of(keys.topic);
  const std::string unmark = kv::TransactionWriter()
                                 .when({.target = count, .keys = kv::Keys::of(all), .number = 1})
                                 .then({kv::Step::Kind::remove, {marker}})
                                 .encode();
  const std::string remove = kv::TransactionWriter()
                                 .when({.target = count, .keys = {keys.place}, .number = 1})
                                 .then({kv::Step::Kind::transaction, {}, unmark})
                                 .then({kv::Step::Kind::remove, {keys.place}})
                                 .encode();
  client.commit(remove, {}, [done](Outcome outcome) {
    if (outcome.ok())
      outcome.count = kv::choices_of(outcome.value.view()).starts_with('\0') ? 0 : 1;
    done(std::move(outcome));
  });
}

}  // namespace paxledger::client
