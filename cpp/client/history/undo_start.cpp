#include "client/history/undo_start.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/history/cluster_marks.hpp"
#include "client/history/diff.hpp"
#include "client/keys/writes.hpp"
#include "client/transport/async_calls.hpp"
#include "core/kv/mirror/mirror_state.hpp"

namespace paxledger::client {
namespace {

constexpr std::uint64_t kMicrosecondsOfSecond = 1'000'000;

// --- a restore ----------------------------------------------------------------------------------
//
// A restore creates each key with a write of its own, in the name of a node, and then sets the
// compaction mark to the last of these revisions. So later revisions are safe. Clients of etcd
// raise that mark, though. Below it, any change that a restore cannot have made shows that it had
// ended.

// The history names a node that has left by its public key, and nobody in an unsecured cluster.
bool may_be_a_node(std::string_view user) {
  constexpr std::size_t kPublicKeySize = 40;
  return user.empty() || user.starts_with("node ") || user.size() == kPublicKeySize;
}

bool may_be_copies(std::vector<kv::PastChange> changes) {
  // A copy with a time to live can expire before the restore ends.
  std::erase_if(changes, [](const kv::PastChange& change) { return change.expired; });
  const auto may_be_copy = [](const kv::PastChange& change) {
    return change.version == 1 && may_be_a_node(change.user);
  };
  return std::ranges::all_of(changes, may_be_copy) &&
         std::ranges::adjacent_find(changes, {}, &kv::PastChange::revision) == changes.end();
}

// Returns the revision of the first change of the range after `since`, or any above `last`.
Async<Result<Revision>> find_next_change(Client& client, const kv::KeyRange& range, Revision since,
                                         Revision last, const CallOptions& call) {
  const AsyncCalls calls(client);
  const Duration no_wait(0);
  kv::ChangeQuery query{range, kv::PastPlace{since.next(), {}}};
  while (query.from->revision <= last) {
    CO_ASSIGN_OR_RETURN(reply, co_await calls.changes(query, no_wait, call));
    CO_ASSIGN_OR_RETURN(changes, kv::decode_changes(reply.page.changes.view()));
    if (!changes.empty()) co_return changes.front().entry.revision;
    query.from = reply.page.next;
  }
  co_return query.from->revision;
}

Error unknown_before_restore(Revision since, Revision known) {
  return {ErrorCode::pruned,
          "the keys at revision " + std::to_string(since.value()) +
              " are unknown, because a restore wrote them later. Go back to revision " +
              std::to_string(known.value()) +
              " or a later one, or take earlier values from a backup with --backup"};
}

Async<Result<void>> check_after_restore(Client& client, const UndoStartQuery& query,
                                        UndoStart& start, const CallOptions& call) {
  const Revision since = start.revision;
  if (query.user && !may_be_a_node(*query.user) && *query.user != kv::kEtcdAuthor) co_return {};
  const auto read = [&](const auto& done) { read_cluster_marks(client, call, done); };
  CO_ASSIGN_OR_RETURN(marks, co_await result_of<Result<ClusterMarks>>(read));
  const kv::Origin& origin = marks.origin;
  start.has_keys_of_etcd = origin.has_older_keys;
  if (origin.has_older_keys && since < origin.revision) {
    co_return unknown_before_restore(since, origin.revision);
  }
  if (!origin.has_copied_keys()) co_return {};

  const Revision after = std::max(since, origin.revision);
  CO_ASSIGN_OR_RETURN(next,
                      co_await find_next_change(client, query.range, after, marks.compacted, call));
  if (next > marks.compacted) co_return {};
  const AsyncCalls calls(client);
  kv::PastQuery earlier{.from = kv::PastPlace{next, {}}, .after = origin.revision};
  auto reply = co_await calls.history(earlier, call);
  if (!reply && reply.error().code == ErrorCode::unauthorized) {
    earlier.range = query.range;
    reply = co_await calls.history(earlier, call);
  }
  if (!reply) co_return reply.error();
  if (may_be_copies(reply->page.changes)) co_return unknown_before_restore(since, marks.compacted);
  co_return {};
}

// --- times --------------------------------------------------------------------------------------

// `end` is the revision at the end of that second.
Async<Result<void>> check_named_second(Client& client, const UndoStartQuery& query, Revision end,
                                       const CallOptions& call) {
  const auto before = before_named_second(query.since);
  if (!before) co_return {};
  const auto diff = std::make_shared<Diff>(
      kv::DiffQuery{query.range, *before, query.since, query.user}, call.tie);
  const auto next = [&](const auto& done) { diff->next(client, call, done); };
  std::string first_key;
  std::uint64_t count = 0;
  while (diff->has_more()) {
    const auto page = co_await result_of<Result<Diff::Page>>(next);
    if (!page) {
      co_return Error{page.error().code,
                      "cannot list the changes within the named second: " + page.error().message +
                          ". To keep them, undo since revision " + std::to_string(end.value())};
    }
    for (const kv::Difference& each : *page) {
      if (query.selects && !query.selects(each)) continue;
      if (count++ == 0) first_key = each.last.key.view();
    }
  }
  if (count == 0) co_return {};
  co_return ambiguous_second(first_key, count, diff->since(), end);
}

Async<Result<UndoStart>> check_undo_start(Client& client, UndoStartQuery query, CallOptions call) {
  const AsyncCalls calls(client);
  const kv::DiffQuery up_to_now{.since = query.since, .limit = 0};
  CO_ASSIGN_OR_RETURN(span, co_await calls.diff(up_to_now, call));
  // If the cluster has a later change, then the clock of this machine is behind.
  const auto future = describe_future("since", query.since);
  if (future && span.since == span.until) co_return Error{ErrorCode::bad_request, *future};

  UndoStart start{span.since};
  CO_RETURN_IF_ERROR(co_await check_after_restore(client, query, start, call));
  CO_RETURN_IF_ERROR(co_await check_named_second(client, query, start.revision, call));
  co_return start;
}

}  // namespace

std::optional<std::string> describe_future(std::string_view name, const kv::Moment& moment) {
  if (!moment.time) return std::nullopt;
  const std::uint64_t now = os::wall_now().microseconds();
  // The present second has its end in the future.
  if (moment.time->microseconds() <= now + kMicrosecondsOfSecond) return std::nullopt;
  const auto text_of = [](Timestamp time) {
    const std::string text = to_utc_text(time);
    return text.substr(0, text.find('.')) + "Z";
  };
  return std::string(name) + " " + text_of(*moment.time) + " is in the future: it is now " +
         text_of(Timestamp(now));
}

std::optional<kv::Moment> before_named_second(const kv::Moment& moment) {
  const std::uint64_t end = moment.time.value_or(Timestamp()).microseconds();
  if (end < kMicrosecondsOfSecond || (end + 1) % kMicrosecondsOfSecond != 0) return std::nullopt;
  return kv::Moment{moment.revision, Timestamp(end - kMicrosecondsOfSecond)};
}

Error ambiguous_second(std::string_view first_key, std::uint64_t count, Revision before,
                       Revision after) {
  const std::string others = count > 1 ? " and " + std::to_string(count - 1) + " more" : "";
  return {ErrorCode::bad_request,
          in_quotes(first_key) + others + " changed within the named second. Undo since revision " +
              std::to_string(before.value()) + " to take that back too, or since revision " +
              std::to_string(after.value()) + " to keep it"};
}

void find_undo_start(Client& client, UndoStartQuery query, const CallOptions& call,
                     const Done<UndoStart>& done) {
  spawn(check_undo_start(client, std::move(query), call.tied()), done);
}

}  // namespace paxledger::client
