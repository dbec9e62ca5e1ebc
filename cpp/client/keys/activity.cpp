#include "client/keys/activity.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/try.hpp"
#include "client/keys/bursts.hpp"
#include "client/keys/cluster_marks.hpp"
#include "client/keys/diff.hpp"
#include "client/keys/known_period.hpp"
#include "client/keys/read_mirror.hpp"
#include "core/kv/user.hpp"

namespace paxledger::client {
namespace {

constexpr std::uint8_t kDepthOfAllFolders = 16;

struct TallyPage {
  std::vector<kv::Tally> tallies;
  std::optional<kv::PastPlace> next;
};

Result<TallyPage> ask_for_tallies(Client& client, const kv::DiffQuery& query,
                                  const CallOptions& call) {
  ASSIGN_OR_RETURN(
      page, await<Result<kv::DiffPage>>([&](const auto& done) { client.diff(query, call, done); }));
  ASSIGN_OR_RETURN(tallies, kv::decode_tallies(page.body.view()));
  return TallyPage{std::move(tallies), std::move(page.next)};
}

// Below cluster version 4 a node may not know tallies, so the client counts a page of the history.
Result<TallyPage> count_history_page(Client& client, const kv::DiffQuery& query,
                                     const CallOptions& call) {
  const kv::PastQuery past{
      .range = query.range, .from = query.from, .after = *query.since.revision};
  ASSIGN_OR_RETURN(reply, await<Result<wire::HistoryReply>>(
                              [&](const auto& done) { client.history(past, call, done); }));
  kv::TallySheet sheet({query.range.from.size(), *query.tally_depth}, SIZE_MAX);
  std::size_t second = 0;
  Timestamp later;
  for (const kv::PastChange& change : reply.page.changes) {
    if (kv::second_of(change.time) != kv::second_of(later)) ++second;
    later = change.time;
    kv::ChangeKind kind = change.version == 1 ? kv::ChangeKind::created : kv::ChangeKind::changed;
    if (!change.value) kind = kv::ChangeKind::deleted;
    sheet.add(second, {change.key.view(), kind, change.revision, change.time, change.user});
  }
  return TallyPage{sheet.finish(), std::move(reply.page.next)};
}

// Turns the moments into revisions. A pruned beginning becomes that of the cluster.
Result<ActivityProgress> begin_activity(Client& client, const ActivityQuery& query,
                                        const kv::Origin& origin, const CallOptions& call) {
  const auto find = [&](const kv::Moment& moment) {
    return await<Result<Revision>>(
        [&](const auto& done) { find_revision(client, moment, call, done); });
  };
  KnownPeriod period{query.since, query.until};
  if (origin.has_older_keys) {
    ASSIGN_OR_RETURN(mirror, await<Result<MirrorView>>(
                                 [&](const auto& done) { read_mirror(client, call, done); }));
    period = known_period(mirror.gaps, query.since, query.until);
  }
  const auto since = find(period.since);
  if (!since && since.error().code != ErrorCode::pruned) return since.error();
  ASSIGN_OR_RETURN(until, find(period.until));
  if (since && *since > until) {
    return Error{ErrorCode::bad_request, "the first moment is after the second"};
  }
  const Revision first = std::max(since ? *since : Revision(0), std::min(origin.revision, until));
  return ActivityProgress{.since = first, .until = until, .reached = until, .is_cut = !since};
}

}  // namespace

Result<ActivityProgress> read_activity(Client& client, const ActivityQuery& query,
                                       const ActivityVisitor& visit, const CallOptions& call) {
  const CallOptions tied = call.tied();
  ASSIGN_OR_RETURN(marks, await<Result<ClusterMarks>>(
                              [&](const auto& done) { read_cluster_marks(client, tied, done); }));
  ASSIGN_OR_RETURN(progress, begin_activity(client, query, marks.origin, tied));
  const auto read_page = marks.version >= Version(4) ? ask_for_tallies : count_history_page;
  kv::DiffQuery question{.range = kv::KeyRange::of_prefix(query.prefix),
                         .since = {progress.since, {}},
                         .until = {progress.until, {}},
                         .from = kv::PastPlace{progress.until, {}},
                         .tally_depth = query.depth};
  Bursts bursts({query.prefix.size(), query.depth}, query.gap, visit.burst);
  while (question.from) {
    auto page = read_page(client, question, tied);
    if (!page && page.error().code != ErrorCode::pruned) return page.error();
    if (!page) {
      progress.is_cut = true;
      break;
    }
    if (page->next == question.from) {
      return Error{ErrorCode::bad_request, "the node gave the same page again"};
    }
    if (visit.needs_all_folders && *question.tally_depth < kDepthOfAllFolders &&
        std::ranges::any_of(page->tallies, visit.needs_all_folders)) {
      question.tally_depth = kDepthOfAllFolders;
      continue;
    }
    for (const kv::Tally& tally : page->tallies) {
      if (query.user && !kv::Author::parse(tally.user).matches(*query.user)) continue;
      if (visit.tally && !visit.tally(tally)) continue;
      progress.changes += tally.count();
      bursts.add(tally);
    }
    question.from = std::move(page->next);
    progress.reached = question.from ? question.from->revision : progress.since;
    if (visit.progress && !visit.progress(progress) && question.from) return progress;
  }
  bursts.finish();
  return progress;
}

}  // namespace paxledger::client
