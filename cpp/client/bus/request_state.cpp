#include "client/bus/request_state.hpp"

#include "base/try.hpp"
#include "client/bus/state_reader.hpp"
#include "client/bus/topics.hpp"

namespace paxledger::client {
namespace {

// Reads the message, and for each group its cursor and the four keys that the message can have.
void add_reads(kv::TransactionWriter& reads, const kv::TopicKeys& topic,
               const std::vector<kv::GroupKeys>& groups, Revision number) {
  reads.then({.keys = {kv::with_number(topic.message_prefix(), number)}, .keys_only = true});
  for (const kv::GroupKeys& group : groups) {
    reads.then({.keys = {group.cursor_key()}});
    for (const std::string& prefix :
         {group.held_prefix(), group.open_prefix(), group.delayed_prefix(), group.dead_prefix()}) {
      reads.then({.keys = {kv::with_number(prefix, number)}});
    }
  }
}

// Removes the results of add_reads() from the front.
RequestState take_state(std::span<const kv::StepResult>& results, std::size_t groups,
                        Revision number) {
  const auto next = [&results]() -> std::optional<kv::Entry> {
    const std::vector<kv::Entry> entries = results.front().decode_entries();
    results = results.subspan(1);
    return entries.empty() ? std::nullopt : std::optional(entries.front());
  };
  RequestState state{.is_kept = next().has_value()};
  state.is_waiting = state.is_kept && groups == 0;
  for (; groups > 0; --groups) {
    const auto cursor = next();
    const auto held = next();
    const auto open = next();
    const auto delayed = next();
    const auto dead = next();
    const bool is_new = !cursor || kv::GroupKeys::parse_cursor(cursor->value) < number;
    if (held) {
      state.is_held = true;
    } else if (dead) {
      state.error = dead_message_of(*dead).error;
    } else if (state.is_kept) {
      (is_new || open || delayed ? state.is_waiting : state.is_acknowledged) = true;
    }
    const bool has_attempt = held || dead || delayed || (open && kv::attempts_in(*open) > 0);
    state.is_taken = state.is_taken || has_attempt || state.is_acknowledged;
  }
  return state;
}

}  // namespace

Async<Result<std::vector<RequestState>>> read_request_states(Background& background,
                                                             const std::string& topic,
                                                             const std::string& group,
                                                             const std::vector<Revision>& numbers,
                                                             const CallOptions& call) {
  constexpr std::size_t kReadBytesMax = std::size_t{64} << 10;
  const kv::TopicKeys keys(topic);
  std::vector<kv::GroupKeys> groups;
  if (group.empty()) {
    StateReader present(background, call);
    CO_ASSIGN_OR_RETURN(page, co_await present.topics(keys.prefix));
    for (const kv::TopicStatus& found : page.topics) {
      for (const kv::GroupStatus& each : found.groups) groups.emplace_back(keys, each.name);
    }
  } else {
    groups.emplace_back(keys, group);
  }

  const AsyncCalls calls(background);
  std::vector<RequestState> states;
  while (states.size() < numbers.size()) {
    kv::TransactionWriter writer;
    for (std::size_t i = states.size(); i < numbers.size() && writer.size() < kReadBytesMax; ++i) {
      add_reads(writer, keys, groups, numbers[i]);
    }
    const std::string reads = writer.encode();
    const Outcome outcome = co_await calls.commit(reads, call);
    if (!outcome.ok()) co_return outcome.error();
    CO_ASSIGN_OR_RETURN(found, kv::decode_results(reads, outcome.value.view()));
    for (std::span<const kv::StepResult> rest = found.results; !rest.empty();) {
      states.push_back(take_state(rest, groups.size(), numbers[states.size()]));
      states.back().revision = outcome.revision;
    }
  }
  co_return std::move(states);
}

}  // namespace paxledger::client
