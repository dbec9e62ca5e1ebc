// A long queue has many waiting requests, which are checked again and again. So the first step
// reads only whether they are kept, and the cursors. That is all there is to know of a request that
// no group has reached. The second step reads the keys that the others may have.
//
// Whether a request is kept is read before its keys. So one that is answered and dropped meanwhile
// does not count as dropped in a state that lacks its reply.
#include "client/bus/request_state.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/bus/message_reads.hpp"
#include "client/bus/state_reader.hpp"
#include "client/bus/topics.hpp"
#include "core/kv/topics/ranges.hpp"

namespace paxledger::client {
namespace {

using RequestGroups = std::vector<kv::GroupKeys>;

std::vector<kv::NumberRange> as_ranges(std::vector<Revision> numbers) {
  std::ranges::sort(numbers);
  std::vector<kv::NumberRange> ranges;
  for (const Revision number : numbers) {
    if (ranges.empty() || ranges.back().last.next() < number) ranges.push_back({number, number});
    ranges.back().last = number;
  }
  return ranges;
}

// Reads for each group its cursor, and the keys that can have the message.
void add_reads(kv::TransactionWriter& reads, const RequestGroups& groups, Revision number) {
  for (const kv::GroupKeys& group : groups) {
    reads.then({.keys = {group.cursor_key()}});
    for (const std::string& prefix :
         {group.held_prefix(), group.open_prefix(), group.delayed_prefix(), group.dead_prefix()}) {
      reads.then({.keys = {kv::with_number(prefix, number)}});
    }
    for (const std::string& prefix : {group.range_prefix(), group.holder_prefix()}) {
      const kv::KeyRange later = kv::numbered_keys(prefix, number);
      reads.then({.keys = kv::Keys::of(later), .limit = 1});
    }
  }
}

// Removes the results of add_reads() for one group from the front, and adds them to the state.
void add_group_state(RequestState& state, std::span<const kv::StepResult>& results,
                     Revision number) {
  const auto next = [&results]() -> std::optional<kv::Entry> {
    const std::vector<kv::Entry> entries = results.front().decode_entries();
    results = results.subspan(1);
    return entries.empty() ? std::nullopt : std::optional(entries.front());
  };
  const auto cursor = next();
  const auto held = next();
  const auto open = next();
  const auto delayed = next();
  const auto dead = next();
  const auto range = next();
  const auto holder = next();
  const bool is_new = !cursor || kv::GroupKeys::parse_cursor(cursor->value) < number;
  const bool is_in_range = range && kv::numbers_of_range(*range).contains(number);
  if (held || (is_in_range && holder && kv::first_of_holder(*holder) <= number)) {
    state.is_held = true;
  } else if (dead) {
    state.error = dead_message_of(*dead).error;
  } else if (state.is_kept) {
    (is_new || open || delayed || is_in_range ? state.is_waiting : state.is_acknowledged) = true;
  }
  const bool has_attempt =
      held || is_in_range || dead || delayed || (open && kv::attempts_in(*open) > 0);
  state.is_taken = state.is_taken || has_attempt || state.is_acknowledged;
}

Async<Result<RequestGroups>> find_groups(Background& background, const kv::TopicKeys& topic,
                                         const CallOptions& call) {
  StateReader present(background, call);
  CO_ASSIGN_OR_RETURN(page, co_await present.topics(topic.prefix));
  RequestGroups groups;
  for (const kv::TopicStatus& found : page.topics) {
    for (const kv::GroupStatus& each : found.groups) groups.emplace_back(topic, each.name);
  }
  co_return std::move(groups);
}

struct Reached {
  Revision cursor;    // the highest of all groups
  Revision revision;  // of the state that was read
};

Async<Result<Reached>> read_cursors(AsyncCalls calls, const kv::TopicKeys& topic,
                                    const RequestGroups& groups, const CallOptions& call) {
  kv::TransactionWriter writer;
  if (groups.empty()) writer.then({.keys = {topic.retention_key()}});  // only for the revision
  for (const kv::GroupKeys& group : groups) writer.then({.keys = {group.cursor_key()}});
  const std::string reads = writer.encode();
  const Outcome outcome = co_await calls.commit(reads, call);
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(found, kv::decode_results(reads, outcome.value.view()));
  Reached reached{.revision = outcome.revision};
  for (std::size_t i = 0; i < groups.size(); ++i) {
    for (const kv::Entry& cursor : found.results[i].decode_entries())
      reached.cursor = std::max(reached.cursor, kv::GroupKeys::parse_cursor(cursor.value));
  }
  co_return reached;
}

using GivenRequest = std::pair<Revision, RequestState*>;

// Completes the states of requests that a group has reached.
Async<Result<void>> read_given(AsyncCalls calls, const RequestGroups& groups,
                               std::span<const GivenRequest> rest, const CallOptions& call) {
  constexpr std::size_t kReadBytesMax = std::size_t{64} << 10;
  while (!rest.empty()) {
    kv::TransactionWriter writer;
    for (std::size_t i = 0; i < rest.size() && writer.size() < kReadBytesMax; ++i)
      add_reads(writer, groups, rest[i].first);
    const std::string reads = writer.encode();
    const Outcome outcome = co_await calls.commit(reads, call);
    if (!outcome.ok()) co_return outcome.error();
    CO_ASSIGN_OR_RETURN(found, kv::decode_results(reads, outcome.value.view()));
    for (std::span<const kv::StepResult> results = found.results; !results.empty();
         rest = rest.subspan(1)) {
      const auto [number, state] = rest.front();
      state->revision = outcome.revision;
      for (std::size_t i = 0; i < groups.size(); ++i) add_group_state(*state, results, number);
    }
  }
  co_return Result<void>();
}

}  // namespace

Async<Result<std::vector<RequestState>>> read_request_states(Background& background,
                                                             const std::string& topic,
                                                             const std::string& group,
                                                             const std::vector<Revision>& numbers,
                                                             const CallOptions& call) {
  const AsyncCalls calls(background);
  const kv::TopicKeys keys(topic);
  CO_ASSIGN_OR_RETURN(kept, co_await read_kept_numbers(calls, topic, as_ranges(numbers), call));
  RequestGroups groups;
  if (group.empty()) {
    CO_ASSIGN_OR_RETURN(found, co_await find_groups(background, keys, call));
    groups = std::move(found);
  } else {
    groups.emplace_back(keys, group);
  }
  CO_ASSIGN_OR_RETURN(reached, co_await read_cursors(calls, keys, groups, call));

  std::vector<RequestState> states(numbers.size(), {.revision = reached.revision});
  std::vector<GivenRequest> given;
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    const auto range = std::ranges::lower_bound(kept, numbers[i], {}, &kv::NumberRange::last);
    states[i].is_kept = range != kept.end() && range->contains(numbers[i]);
    if (numbers[i] <= reached.cursor) {
      given.emplace_back(numbers[i], &states[i]);
    } else {
      states[i].is_waiting = states[i].is_kept;
    }
  }
  const Result<void> completed = co_await read_given(calls, groups, given, call);
  if (!completed) co_return completed.error();
  co_return std::move(states);
}

}  // namespace paxledger::client
