#include "client/history/activity.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/try.hpp"
#include "client/history/bursts.hpp"
#include "client/history/cluster_marks.hpp"
#include "client/history/diff.hpp"
#include "client/history/known_period.hpp"
#include "client/history/read_mirror.hpp"
#include "core/kv/user.hpp"

namespace paxledger::client {
namespace {

constexpr std::uint8_t kDepthOfAllFolders = 16;

struct TallyPage {
  std::vector<kv::Tally> tallies;
  std::optional<kv::PastPlace> next;
};

kv::DiffQuery tally_question(const ActivityQuery& query, Revision since, Revision until) {
  return {.range = kv::KeyRange::of_prefix(query.prefix),
          .since = {since, {}},
          .until = {until, {}},
          .from = kv::PastPlace{until, {}},
          .tally_depth = query.depth};
}

Result<TallyPage> ask_for_tallies(Client& client, const kv::DiffQuery& query,
                                  const CallOptions& call) {
  ASSIGN_OR_RETURN(
      page, await<Result<kv::DiffPage>>([&](const auto& done) { client.diff(query, call, done); }));
  ASSIGN_OR_RETURN(tallies, kv::decode_tallies(page.body.view()));
  return TallyPage{std::move(tallies), std::move(page.next)};
}

using ReadTallies = std::function<Result<TallyPage>(const kv::DiffQuery&)>;

// Counts the changes of the user and the group of `whole` again, for a part of its revisions.
Result<kv::Tally> count_part(const ReadTallies& read, const ActivityQuery& query,
                             const kv::Tally& whole, Revision since, Revision until) {
  const kv::Grouping grouping{query.prefix.size(), query.depth};
  kv::DiffQuery question = tally_question(query, since, until);
  kv::Tally sum;
  while (question.from) {
    ASSIGN_OR_RETURN(page, read(question));
    for (const kv::Tally& each : page.tallies) {
      const bool is_of_group = grouping.group_of(each.prefix) == grouping.group_of(whole.prefix);
      if (is_of_group && each.user == whole.user) sum.add(each);
    }
    question.from = std::move(page.next);
  }
  return sum;
}

// A failure leaves the tally whole. It is kept in `failure`, since Bursts takes no errors.
DividedTally divide_tally(const ReadTallies& read, const ActivityQuery& query,
                          const kv::Tally& whole, std::optional<Error>& failure) {
  if (failure) return {{}, whole};
  auto parts = divide_at_deletion(whole, [&](Revision since, Revision until) {
    return count_part(read, query, whole, since, until);
  });
  if (parts) return std::move(*parts);
  // Revisions that are pruned, or within a mirror's gap, cannot be told apart.
  const Error& error = parts.error();
  if (error.code != ErrorCode::pruned && error.reason != Reason::gap) failure = error;
  return {{}, whole};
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
  const ReadTallies read = [&](const kv::DiffQuery& asked) -> Result<TallyPage> {
    ASSIGN_OR_RETURN(page, ask_for_tallies(client, asked, tied));
    if (page.next != asked.from) return page;
    return Error{ErrorCode::bad_request, "the node gave the same page again"};
  };
  std::optional<Error> failure;
  const auto divide = [&](const kv::Tally& whole) {
    return divide_tally(read, query, whole, failure);
  };
  Bursts bursts({query.prefix.size(), query.depth}, query.gap, visit.burst, divide);
  kv::DiffQuery question = tally_question(query, progress.since, progress.until);
  while (question.from) {
    auto page = read(question);
    if (!page && page.error().code != ErrorCode::pruned) return page.error();
    if (!page) {
      progress.is_cut = true;
      break;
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
      if (failure) return *failure;
    }
    question.from = std::move(page->next);
    progress.reached = question.from ? question.from->revision : progress.since;
    if (visit.progress && !visit.progress(progress) && question.from) return progress;
  }
  bursts.finish();
  if (failure) return *failure;
  return progress;
}

}  // namespace paxledger::client
