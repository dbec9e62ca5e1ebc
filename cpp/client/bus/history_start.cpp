#include "client/bus/history_start.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/runs/published.hpp"
#include "core/kv/topics_as_keys/status.hpp"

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

Async<Result<bool>> was_quiet_until(Background& background, const std::string& topic,
                                    Revision place, Revision start, const CallOptions& call) {
  const kv::TopicKeys keys(topic);
  StateReader then(background, call, start);
  const std::string key = kv::published_key_of(keys.prefix);
  const Result<std::optional<kv::ScanItem>> published = co_await then.get(key);
  if (!published && published.error().code == ErrorCode::pruned) co_return false;
  if (!published) co_return published.error();
  if (*published) co_return (*published)->revision <= place;
  // Before cluster version 6, a topic that ever had a message had a time mark instead.
  const StateReader::Wanted marks{kv::KeyRange::of_prefix(kv::as_keys::time_prefix(keys))};
  const Result<StateReader::Found> found = co_await then.first(marks);
  if (!found && found.error().code != ErrorCode::pruned) co_return found.error();
  co_return found && found->items.empty();
}

}  // namespace paxledger::client
