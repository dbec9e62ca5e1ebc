#include "client/history/undo.hpp"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "client/history/cluster_marks.hpp"
#include "client/history/diff.hpp"
#include "client/history/known_period.hpp"
#include "client/history/kubernetes_keys.hpp"
#include "client/history/read_mirror.hpp"
#include "client/history/undo_refusal.hpp"
#include "client/history/undo_start.hpp"
#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "client/keys/writes.hpp"
#include "client/transport/async_calls.hpp"
#include "client/transport/request.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "core/kv/user.hpp"

namespace paxledger::client {
namespace {

using MaybeItem = std::optional<kv::ScanItem>;

// Makes the query ask for the changes of one revision.
void narrow_to_revision(kv::DiffQuery& query, Revision revision) {
  query.since = {Revision(revision.value() - 1), {}};
  query.until = {revision, {}};
}

Result<kv::DiffQuery> diff_query_of(const UndoQuery& query) {
  const auto refuse = [](const char* why) { return Error{ErrorCode::bad_request, why}; };
  ASSIGN_OR_RETURN(range, selected_range(query));
  if (query.revision && (query.since || !query.until.is_present())) {
    return refuse("undo takes either `revision`, or `since` and `until`");
  }
  if (query.revision == Revision(0)) return refuse("the first revision is 1");
  if (!query.revision && !query.since && (!query.key || query.user)) {
    return refuse("undo needs `since`: a revision, or a time such as '10m ago'");
  }
  kv::DiffQuery diff{std::move(range), query.since.value_or(kv::Moment()), query.until, query.user};
  if (query.revision) narrow_to_revision(diff, *query.revision);
  return diff;
}

bool has_changed(const kv::Difference& difference, const MaybeItem& present) {
  return recipes::revision_after(difference) != (present ? present->revision : Revision(0));
}

bool is_undone(const kv::Difference& difference, const MaybeItem& present) {
  if (!difference.before) return !present;
  return present && present->value == difference.before->value && present->lease == kNoLease;
}

Error conflict_of(const kv::Difference& difference, const MaybeItem& present) {
  // A plan from a backup knows no revision of a key that is absent.
  const std::uint64_t seen = difference.last.revision.value();
  const std::string after = seen == 0 ? "the plan was made" : "revision " + std::to_string(seen);
  return {ErrorCode::compare_failed,
          "key " + in_quotes(difference.last.key.view()) + " has changed after " + after +
              (present ? ", at revision " + std::to_string(present->revision.value())
                       : ": it was deleted") +
              "; nothing was written"};
}

// Reads the present entries of the keys that differ, in the same order.
Pending<Result<Entries>> read_present(Client& client, std::span<const kv::Difference> differences,
                                      const CallOptions& call) {
  return Pending<Result<Entries>>([&client, differences, &call](Done<Entries> done) {
    std::vector<std::string> keys;
    keys.reserve(differences.size());
    for (const kv::Difference& each : differences) keys.emplace_back(each.last.key.view());
    get_many(client, std::move(keys), kv::Consistency::linearizable, {}, call, std::move(done));
  });
}

// A plan of several steps may continue an undo that was interrupted, so it drops the keys that have
// their old value.
bool drops_undone(const recipes::UndoPlan& plan, bool skips_conflicts) {
  return plan.steps.size() > 1 || skips_conflicts;
}

// Fails if a key has changed after the end of the plan, unless it may skip the key.
Result<void> compare_with_present(recipes::UndoPlan& plan, const Entries& present,
                                  bool skips_conflicts) {
  std::vector<kv::Difference> remaining;
  for (std::size_t i = 0; i < plan.changes.size(); ++i) {
    kv::Difference& each = plan.changes[i];
    if (drops_undone(plan, skips_conflicts) && is_undone(each, present.items[i])) continue;
    if (!has_changed(each, present.items[i])) {
      remaining.push_back(std::move(each));
    } else if (skips_conflicts) {
      plan.left_alone.emplace_back(std::move(each), recipes::LeftAlone::changed_later);
    } else {
      return conflict_of(each, present.items[i]);
    }
  }
  plan.changes = std::move(remaining);
  plan.divide();
  return {};
}

// Gives the undo its plan, for the differences that the filter selects.
void fill_plan(Undo& undo, Diff::Page differences, const DiffFilter& filter,
               const UndoQuery& query) {
  undo.refusal = refusal_of_patterns(filter, differences);
  std::erase_if(differences, [&](const kv::Difference& each) { return !filter.selects(each); });
  undo.plan = recipes::UndoPlan::of(std::move(differences), query.user);
  undo.plan.limits = query.limits;
  std::ranges::move(order_owners_first(undo.plan.changes), std::back_inserter(undo.warnings));
  undo.plan.divide();
  if (!undo.refusal) undo.refusal = refusal_of_user(undo.plan, query);
  if (!undo.refusal) undo.refusal = refusal_of_plan(undo.plan, query);
}

// Returns the revision of the last change of a key, up to the moment `until`.
Async<Result<Revision>> find_last_change(Client& client, const kv::KeyRange& key,
                                         const kv::Moment& until, const CallOptions& call) {
  const AsyncCalls calls(client);
  kv::PastQuery query{.range = key, .time = until.time, .count_max = 1};
  if (until.revision) query.from = {*until.revision, {}};
  for (;;) {
    CO_ASSIGN_OR_RETURN(reply, co_await calls.history(query, call));
    if (!reply.page.changes.empty()) co_return reply.page.changes.front().revision;
    if (!reply.page.next) break;
    query.from = std::move(reply.page.next);
    query.time.reset();
  }
  const auto read = [&](const auto& done) { read_cluster_marks(client, call, done); };
  CO_ASSIGN_OR_RETURN(marks, co_await result_of<Result<ClusterMarks>>(read));
  if (marks.origin.has_copied_keys() || marks.origin.has_older_keys) {
    co_return Error{ErrorCode::pruned, in_quotes(key.from) +
                                           " has not changed since the restore of this cluster, "
                                           "and its earlier values are unknown"};
  }
  co_return Error{ErrorCode::not_found, in_quotes(key.from) + " was never written"};
}

// Tells whether all keys have their old values again.
bool is_all_undone(std::span<const kv::Difference> changes, const Entries& present) {
  bool has_any_changed = false;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    if (!is_undone(changes[i], present.items[i])) return false;
    has_any_changed = has_any_changed || has_changed(changes[i], present.items[i]);
  }
  return has_any_changed;
}

// Says since when the keys have their old values. Precondition: is_all_undone().
Async<std::string> describe_earlier_undo(Client& client, std::span<const kv::Difference> changes,
                                         const Entries& present, const CallOptions& call) {
  // An absent key has no revision, and needs a request. An undo deletes many keys at once.
  constexpr std::size_t kAbsentKeysAskedMax = 16;
  std::size_t asked = 0;
  Revision last;
  const kv::Moment now{present.revision, {}};
  for (std::size_t i = changes.size(); i-- > 0;) {
    if (const MaybeItem& item = present.items[i]) {
      last = std::max(last, item->revision);
    } else if (asked++ < kAbsentKeysAskedMax) {
      const kv::KeyRange key = kv::KeyRange::of_key(changes[i].last.key.view());
      const Result<Revision> deleted = co_await find_last_change(client, key, now, call);
      if (deleted) last = std::max(last, *deleted);
    }
  }
  std::string text = "it is undone already";
  if (last != Revision(0)) text += ", at revision " + std::to_string(last.value());
  if (changes.size() > 1) {
    co_return text + ": all " + std::to_string(changes.size()) + " keys are as they were before";
  }
  co_return text + ": key " + in_quotes(changes.front().last.key.view()) + " is as it was before";
}

Error repetition_of(const std::string& earlier_undo) {
  return {ErrorCode::compare_failed, earlier_undo + "; nothing was written"};
}

// Kubernetes deletes an object with finalizers in several writes, which count as one change here.
// Moves `deleted.before` and `since` back to the last live version, as far as the history reaches.
Async<Result<void>> skip_termination(Client& client, kv::Difference& deleted, Revision& since,
                                     const CallOptions& call) {
  constexpr int kVersionsMax = 1000;
  KeyRead read{.key = deleted.last.key.view()};
  const auto read_earlier = [&](const auto& done) { read_key(client, read, call, done); };
  for (int version = 0; version < kVersionsMax; ++version) {
    const auto meta = read_kubernetes_meta(read.key, deleted.before->value.view());
    if (!meta || !meta->is_terminating) break;
    read.moment.revision = Revision(deleted.before->revision.value() - 1);
    const Outcome old = co_await result_of<Outcome>(read_earlier);
    if (old.code == ErrorCode::pruned || old.code == ErrorCode::not_found) break;
    if (!old.ok()) co_return old.error();
    deleted.before = {old.value, old.created, old.revision, old.version, old.lease};
    since = *read.moment.revision;
  }
  co_return {};
}

// What a mirror does not know about a period.
struct Unknowns {
  std::vector<std::string> warnings;
  Outages outages;
};

// Fits the question to the states that a mirror knows.
Async<Result<Unknowns>> fit_to_gaps(Client& client, const UndoQuery& query, kv::DiffQuery& question,
                                    const CallOptions& call) {
  const auto read = [&](const auto& done) { read_mirror(client, call, done); };
  CO_ASSIGN_OR_RETURN(mirror, co_await result_of<Result<MirrorView>>(read));
  const auto search = [&](const auto& done) {
    find_outages(client, mirror, question.since, question.until, call, done);
  };
  CO_ASSIGN_OR_RETURN(outages, co_await result_of<Result<Outages>>(search));
  CO_RETURN_IF_ERROR(outages.check_times());
  if (query.since) CO_RETURN_IF_ERROR(check_undo_period(mirror.gaps, *query.since, query.until));
  KnownPeriod period = known_period(mirror.gaps, question.since, question.until);
  std::ranges::move(outages.warnings(), std::back_inserter(period.warnings));
  // Otherwise a period that ends with the first copy would seem to have no changes.
  const auto start = mirror.gaps.find(question.since);
  if (start && period.since == period.until) co_return start->error();
  question.since = period.since;
  question.until = period.until;
  Unknowns unknowns{std::move(period.warnings), std::move(outages)};
  co_return unknowns;
}

Async<Result<std::shared_ptr<const Undo>>> make_undo_plan(Client& client, UndoQuery query,
                                                          CallOptions call) {
  constexpr std::size_t kQuickKeysMax = 100;
  CO_ASSIGN_OR_RETURN(question, diff_query_of(query));
  CO_ASSIGN_OR_RETURN(filter, DiffFilter::parse(query.only, query.exclude));
  const bool is_last_change = !query.revision && !query.since;
  if (is_last_change) {
    CO_ASSIGN_OR_RETURN(last, co_await find_last_change(client, question.range, query.until, call));
    narrow_to_revision(question, last);
  }

  auto diff = std::make_shared<Diff>(question, call.tie);
  const auto read_all = [&](const auto& done) { diff->rest(client, call, done); };
  Result<Diff::Page> compared = co_await result_of<Result<Diff::Page>>(read_all);
  // Only a mirror is asked for its gaps. The undo of one revision never grows to a whole gap.
  Unknowns unknowns;
  if (!compared && compared.error().reason == Reason::gap && !query.revision) {
    CO_ASSIGN_OR_RETURN(found, co_await fit_to_gaps(client, query, question, call));
    unknowns = std::move(found);
    diff = std::make_shared<Diff>(question, call.tie);
    compared = co_await result_of<Result<Diff::Page>>(read_all);
  }
  if (!compared) co_return compared.error();
  Diff::Page& differences = *compared;

  const auto would_undo = [&](const kv::Difference& each) {
    return filter.selects(each) && !recipes::UndoPlan::of({each}, query.user).changes.empty();
  };
  const auto check_start = [&](const auto& done) {
    find_undo_start(client, {question.range, question.since, query.user, would_undo}, call, done);
  };
  CO_ASSIGN_OR_RETURN(start, co_await result_of<Result<UndoStart>>(check_start));
  if (start.has_keys_of_etcd && unknowns.warnings.empty()) {
    CO_ASSIGN_OR_RETURN(found, co_await fit_to_gaps(client, query, question, call));
    unknowns = std::move(found);
  }
  Undo undo{{}, diff->since(), diff->until(), call.tie, std::move(unknowns.warnings)};
  undo.outages = std::move(unknowns.outages);
  if (is_last_change && !differences.empty() && !differences.front().last.value) {
    kv::Difference& deleted = differences.front();
    CO_RETURN_IF_ERROR(co_await skip_termination(client, deleted, undo.since, call));
  }

  // Reading many values for their owners must not hold up the other calls of the client.
  if (differences.size() > kQuickKeysMax) co_await switch_to_file_thread(client);
  fill_plan(undo, std::move(differences), filter, query);
  if (!question.until.is_present()) {
    const std::span<const kv::Difference> changes = undo.plan.changes;
    CO_ASSIGN_OR_RETURN(present, co_await read_present(client, changes, call));
    if (is_all_undone(changes, present)) {
      std::string earlier = co_await describe_earlier_undo(client, changes, present, call);
      if (!drops_undone(undo.plan, query.skips_conflicts)) co_return repetition_of(earlier);
      undo.warnings.push_back(std::move(earlier));
    }
    CO_RETURN_IF_ERROR(compare_with_present(undo.plan, present, query.skips_conflicts));
  }
  co_return std::make_shared<const Undo>(std::move(undo));
}

// Merges a scan with the wanted entries, and returns its revision. Both have rising keys.
Result<Revision> add_differences_from(const std::vector<kv::ScanItem>& wanted,
                                      const PresentScan& scan_present, const kv::KeyRange& range,
                                      Diff::Page& differences) {
  auto next = wanted.begin();
  const auto take_wanted = [&next] {
    const kv::ScanItem& old = *next++;
    return kv::Difference{{{old.value, old.created, old.revision, old.version, old.lease}},
                          {.key = old.key}};
  };
  const auto compare = [&](const kv::ScanItem& item) {
    while (next != wanted.end() && next->key.view() < item.key.view()) {
      differences.push_back(take_wanted());
    }
    kv::Difference row;
    if (next != wanted.end() && next->key == item.key) row = take_wanted();
    if (row.before && row.before->value == item.value && row.before->lease == item.lease) return;
    // Copy the bytes, so that one key does not keep its whole page in memory.
    row.last = {.key = SharedBytes::copy_of(item.key.view()),
                .value = SharedBytes::copy_of(item.value.view()),
                .revision = item.revision,
                .created = item.created,
                .version = item.version,
                .lease = item.lease};
    differences.push_back(std::move(row));
  };
  ASSIGN_OR_RETURN(revision, scan_present(range, compare));
  while (next != wanted.end()) differences.push_back(take_wanted());
  return revision;
}

// A step is either a conditional put or a transaction, and each reports a conflict in its own way.
bool is_undo_conflict(const Outcome& outcome) {
  if (!outcome.ok()) return outcome.code == ErrorCode::compare_failed;
  return kv::choices_of(outcome.value.view()).starts_with('\0');
}

// Names the first key that has changed, if the present entries could be read.
Error first_conflict(std::span<const kv::Difference> keys, const Result<Entries>& present) {
  for (std::size_t i = 0; present && i < keys.size(); ++i) {
    if (has_changed(keys[i], present->items[i])) return conflict_of(keys[i], present->items[i]);
  }
  return {ErrorCode::compare_failed,
          "a key has changed since the plan was made; nothing was written"};
}

Async<Outcome> run_undo_steps(Client& client, std::shared_ptr<const Undo> undo, CallOptions call) {
  if (undo->refusal) co_return Outcome::of(*undo->refusal);
  const AsyncCalls calls(client);
  const recipes::UndoPlan& plan = undo->plan;
  invariant(plan.begin_of(plan.steps.size()) == plan.changes.size(),
            "the steps of an undo cover all its keys");
  Revision revision;
  for (std::size_t step = 0; step < plan.steps.size(); ++step) {
    invariant(plan.begin_of(step) < plan.steps[step], "each step of an undo has a key");
    std::string bytes;
    const kv::Operation command = plan.command(step, bytes);
    const Outcome outcome = co_await calls.execute(command, call);
    if (is_undo_conflict(outcome)) {
      const std::span keys(plan.changes.data() + plan.begin_of(step),
                           plan.changes.data() + plan.steps[step]);
      const Result<Entries> present = co_await read_present(client, keys, call);
      if (plan.steps.size() == 1 && present && is_all_undone(keys, *present)) {
        const std::string earlier = co_await describe_earlier_undo(client, keys, *present, call);
        co_return Outcome::of(repetition_of(earlier));
      }
      co_return with_undo_progress(Outcome::of(first_conflict(keys, present)), plan, step);
    }
    if (!outcome.ok()) co_return with_undo_progress(outcome, plan, step);
    revision = outcome.revision;
  }
  co_return Outcome{.revision = revision, .count = plan.changes.size()};
}

}  // namespace

void plan_undo(Client& client, const UndoQuery& query, const CallOptions& call,
               const Done<std::shared_ptr<const Undo>>& done) {
  spawn(make_undo_plan(client, query, call.tied()), done);
}

Result<kv::KeyRange> selected_range(const UndoQuery& query) {
  const auto refuse = [](const char* why) { return Error{ErrorCode::bad_request, why}; };
  if (query.key && query.prefix) return refuse("name either a key or a prefix");
  if (query.key == "") return refuse("invalid key: must not be empty");
  if (query.prefix == "" && !query.takes_all_keys)
    return refuse("the prefix is empty; name the prefix of the keys to undo");
  if (kv::is_system_key(query.key.value_or(query.prefix.value_or("")))) {
    return refuse("system keys cannot be undone");
  }
  if (query.user == "") return refuse("the name of the user is empty");
  if (!query.revision && !query.key && !query.prefix && !query.user) {
    return refuse("name what to undo: a revision, a key, a prefix or a user");
  }
  if (query.key) return kv::KeyRange::of_key(*query.key);
  return kv::KeyRange::of_prefix(query.prefix.value_or(""));
}

Result<std::shared_ptr<const Undo>> plan_undo_to(Client& client, const UndoQuery& query,
                                                 const std::vector<kv::ScanItem>& wanted,
                                                 Revision since) {
  const CallOptions call = CallOptions().tied();
  const auto scan_cluster = [&](const kv::KeyRange& range, const auto& visit) -> Result<Revision> {
    ASSIGN_OR_RETURN(present, scan(client, {.prefix = range.from, .bounds = range}, call));
    RETURN_IF_ERROR(present.pages->drain(visit));
    return present.revision;
  };
  ASSIGN_OR_RETURN(undo, plan_undo_of_scan(scan_cluster, query, wanted, since));
  undo.tie = call.tie;
  return std::make_shared<const Undo>(std::move(undo));
}

Result<Undo> plan_undo_of_scan(const PresentScan& scan_present, const UndoQuery& query,
                               const std::vector<kv::ScanItem>& wanted, Revision since) {
  ASSIGN_OR_RETURN(range, selected_range(query));
  ASSIGN_OR_RETURN(filter, DiffFilter::parse(query.only, query.exclude));
  Diff::Page differences;
  ASSIGN_OR_RETURN(until, add_differences_from(wanted, scan_present, range, differences));
  Undo undo{.since = since, .until = until};
  UndoQuery of_any_user = query;
  of_any_user.user.reset();
  fill_plan(undo, std::move(differences), filter, of_any_user);
  const bool only_deletes = filter.only == std::vector{kv::ChangeKind::created};
  if (wanted.empty() && !only_deletes) undo.refusal = refusal_of_empty_backup(query);
  return undo;
}

Outcome with_undo_progress(Outcome failed, const recipes::UndoPlan& plan, std::size_t step) {
  failed.count = plan.begin_of(step);
  if (step > 0) {
    failed.message = "step " + std::to_string(step + 1) + " of " +
                     std::to_string(plan.steps.size()) + ": " + failed.error().message +
                     " in this step. The steps before took " + std::to_string(failed.count) +
                     " keys back; run the undo again for the others";
  }
  return failed;
}

std::shared_ptr<const Undo> Undo::subset(
    const std::function<bool(const kv::Difference&)>& keeps) const {
  auto part = std::make_shared<Undo>(*this);
  std::erase_if(part->plan.changes, std::not_fn(keeps));
  part->plan.divide();
  return part;
}

std::vector<std::string> warnings_of(const Undo& undo) {
  constexpr std::size_t kNamedMax = 5;
  const recipes::UndoPlan& plan = undo.plan;
  std::vector<std::string> warnings = undo.warnings;
  if (undo.refusal) return warnings;
  for (std::size_t i = 0; i < std::min(plan.left_alone.size(), kNamedMax); ++i) {
    const auto& [difference, why] = plan.left_alone[i];
    warnings.push_back("the undo leaves " + in_quotes(difference.last.key.view()) +
                       " alone: " + std::string(to_string(why)));
  }
  if (plan.left_alone.size() > kNamedMax) {
    warnings.push_back("the undo leaves " + std::to_string(plan.left_alone.size() - kNamedMax) +
                       " more keys alone; plan_undo lists them");
  }
  if (plan.steps.size() > 1) {
    warnings.push_back("the undo of " + std::to_string(plan.changes.size()) + " keys takes " +
                       std::to_string(plan.steps.size()) + " transactions, so it is not atomic");
  }
  return warnings;
}

void undo(Client& client, const std::shared_ptr<const Undo>& undo, const CallOptions& call,
          const Client::Callback& done) {
  spawn(run_undo_steps(client, undo, {call.deadline, call.endpoint, undo->tie}), done);
}

}  // namespace paxledger::client
