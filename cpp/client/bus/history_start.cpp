#include "client/bus/history_start.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/topics/keys.hpp"

namespace paxledger::client {
namespace {

// Asks for `low`, with a question that reads no changes, and then for the start that the refusal
// names. Nodes of 0.6.0 name none, so it bisects their history. Precondition: the history has
// `high`.
Async<Result<Revision>> seek_history_start(Background& background, Revision low, Revision high,
                                           const CallOptions& call) {
  const AsyncCalls calls(background);
  for (Revision tried = low; low < high;) {
    const kv::DiffQuery query{
        .since = {tried, {}}, .until = {tried, {}}, .every_change = true, .limit = 0};
    const Result<kv::DiffPage> page = co_await calls.diff(query, call);
    if (!page && page.error().code != ErrorCode::pruned) co_return page.error();
    const Revision named(page ? 0 : page.error().history_start);
    if (page) {
      high = tried;
    } else {
      low = std::clamp(named, tried.next(), high);
    }
    tried = named > tried ? low : low.plus((high.value() - low.value()) / 2);
  }
  co_return low;
}

// With `until_acked`, a message is deleted only after the cursor of each group has passed it.
Async<Result<bool>> has_group_behind(StateReader& state, const kv::TopicKeys& topic,
                                     Revision place) {
  // The cursor is the first key of its group.
  const StateReader::Wanted wanted{kv::KeyRange::of_prefix(topic.groups_prefix()), 1, false};
  CO_ASSIGN_OR_RETURN(found, co_await state.first(wanted));
  if (found.items.empty()) co_return false;
  const kv::ScanItem& first = found.items.front();
  co_return first.key.view() == kv::GroupKeys::of(first.key.view()).cursor_key() &&
      kv::GroupKeys::parse_cursor(first.value.view()) <= place;
}

}  // namespace

Async<Result<HistoryStart>> find_history_start(Background& background, Revision place,
                                               CallOptions& call) {
  const std::string origin_key(kv::kOriginKey);
  const CallOptions fresh = CallOptions{call.deadline, call.endpoint}.tied();
  StateReader same(background, call);
  StateReader other(background, fresh);
  Result<std::optional<kv::ScanItem>> mark = co_await same.get(origin_key);
  const Result<std::optional<kv::ScanItem>> of_same = mark;
  const bool is_replaced = !mark && mark.error().code == ErrorCode::pruned;
  if (is_replaced) mark = co_await other.get(origin_key);
  if (!mark) co_return mark.error();

  const kv::Origin origin = kv::Origin::parse(*mark ? (*mark)->value.view() : "");
  // An etcd front raises an empty cluster to revision 1, which is not a restore.
  const bool is_restore = origin.revision > std::max(place, Revision(1));
  if (is_replaced && !is_restore) co_return of_same.error();
  if (is_replaced) call = fresh;

  const Revision present = (is_replaced ? other : same).revision();
  const Revision low = is_restore ? origin.revision : place;
  CO_ASSIGN_OR_RETURN(start, co_await seek_history_start(background, low, present, call));
  co_return HistoryStart{start, is_restore, origin.revision, present};
}

Async<Result<Revision>> first_whole_state(StateReader& present, const std::string& topic,
                                          Revision through) {
  const kv::TopicKeys keys(topic);
  const StateReader::Wanted last{.range = {keys.messages().from, keys.messages_after(through).from},
                                 .reverse = true};
  CO_ASSIGN_OR_RETURN(found, co_await present.first(last));
  co_return found.items.empty() ? through : std::max(through, found.items.front().revision);
}

Async<Result<bool>> keeps_all_after(StateReader& state, const std::string& topic, Revision place,
                                    Revision since) {
  const kv::TopicKeys keys(topic);
  const StateReader::Wanted all_messages{.range = keys.messages(), .count = true};
  CO_ASSIGN_OR_RETURN(messages, co_await state.first(all_messages));
  const StateReader::Wanted marks{kv::KeyRange::of_prefix(keys.time_prefix())};
  CO_ASSIGN_OR_RETURN(newest_mark, co_await state.first(marks));
  // The newest time mark outlives all messages, so a topic without one has never had a message.
  if (messages.items.empty() && newest_mark.items.empty()) co_return true;

  const std::string retention_key = keys.retention_key();
  CO_ASSIGN_OR_RETURN(setting, co_await state.get(retention_key));
  const std::string until_acked_key = keys.until_acked_key();
  CO_ASSIGN_OR_RETURN(until_acked, co_await state.get(until_acked_key));
  if (until_acked) {
    CO_ASSIGN_OR_RETURN(is_waited_for, co_await has_group_behind(state, keys, place));
    if (!is_waited_for) co_return false;
  }
  // A count and an age both delete the oldest message first.
  if (!messages.items.empty() && kv::number_in(messages.items.front().key.view()) <= place.next()) {
    co_return true;
  }
  if (!setting) co_return true;
  const auto retention = kv::Retention::parse(setting->value.view());
  if (!retention || setting->revision > std::max(place, since) || retention->keep_for_ms != 0) {
    co_return false;
  }
  co_return retention->keep == 0 || (!until_acked && messages.count < retention->keep);
}

}  // namespace paxledger::client
