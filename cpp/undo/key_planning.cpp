#include "undo/key_planning.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "client/history/diff_filter.hpp"
#include "undo/period.hpp"
#include "undo/same_kubernetes.hpp"

namespace paxledger::undo {
namespace {

Subject subject_of(const client::UndoQuery& query) {
  return {query.key.value_or(query.prefix.value_or(""))};
}

// For etcd, the same pass over the backup also finds out which Kubernetes it is of.
Result<SavedKeys> read_saved_keys(Destination& destination, const KeyRequest& wanted) {
  ASSIGN_OR_RETURN(range, client::selected_range(wanted.query));
  const auto is_selected = [&](std::string_view key) { return range.contains(key); };
  if (!destination.is_into_etcd()) return wanted.backup(range, is_selected);
  const auto is_needed = [&](std::string_view key) {
    return is_selected(key) || is_identity_key(key);
  };
  ASSIGN_OR_RETURN(saved, wanted.backup(kv::KeyRange::of_prefix(""), is_needed));
  kube::Backup identities;
  for (const kv::ScanItem& item : saved.items) {
    if (is_identity_key(item.key.view())) identities.emplace(item.key.view(), item.value);
  }
  RETURN_IF_ERROR(destination.check_backup(identities, std::string(kube::kDefaultPrefix)));
  std::erase_if(saved.items,
                [&](const kv::ScanItem& item) { return !is_selected(item.key.view()); });
  return saved;
}

// Fixes the period, so that the plan has no more than the survey has counted.
Result<void> leave_objects_out(client::Client& cluster, const Destination& destination,
                               KeyRequest& wanted, KeyPlan& made) {
  client::UndoQuery& query = wanted.query;
  RETURN_IF_ERROR(client::check_undo_period(destination.mirror().gaps, *query.since, query.until));
  client::KnownPeriod period =
      client::known_period(destination.mirror().gaps, *query.since, query.until);
  const kv::DiffQuery question{kv::KeyRange::of_prefix(*query.prefix), period.since, period.until,
                               query.user};
  ASSIGN_OR_RETURN(found, survey_keys(cluster, question, wanted.check_size));
  query.since = period.since;
  query.until = {found.until, {}};
  for (const std::string& prefix : found.kubernetes_prefixes) {
    query.exclude.push_back(client::KeyPattern::quote(prefix) + "*");
  }
  made.kubernetes_prefixes = std::move(found.kubernetes_prefixes);
  made.warnings = std::move(period.warnings);
  return {};
}

Result<void> plan_from_history(client::Client& cluster, Destination& destination, KeyRequest wanted,
                               const Dialog& dialog, KeyPlan& made) {
  const client::UndoQuery& query = wanted.query;
  RETURN_IF_ERROR(destination.catch_up());
  made.has_moved_start = query.since && destination.mirror().gaps.find(*query.since);
  if (wanted.check_size) RETURN_IF_ERROR(leave_objects_out(cluster, destination, wanted, made));
  // plan_undo() checks the period too, as it does for a program, but cannot name the bursts.
  const auto planned = destination.plan_undo(query);
  if (!planned && planned.error().reason == Reason::gap && query.since) {
    RETURN_IF_ERROR(check_period(cluster, destination.mirror(), *query.since, query.until,
                                 subject_of(query), dialog));
  }
  if (!planned) return planned.error();
  made.undo = *planned;
  return {};
}

std::string left_leases_warning(const client::Undo& undo) {
  const std::size_t count = undo.plan.left_alone.size();
  return fmt::format(
      "NOT undone: {} key{} with a lease. `paxledger get KEY --at {}` has the old "
      "value, for `etcdctl put`",
      count, count == 1 ? "" : "s", undo.since.value());
}

}  // namespace

Result<KeyPlan> make_key_plan(client::Client* cluster, Destination& destination, KeyRequest wanted,
                              const Dialog& dialog) {
  KeyPlan made;
  // A plan that skips conflicts also leaves keys alone for other reasons, and shows each.
  const bool names_leases =
      !wanted.backup && destination.is_into_etcd() && !wanted.query.skips_conflicts;
  if (destination.is_after_restore()) {
    ASSIGN_OR_RETURN(read, mirror_as_backup(*cluster, destination.mirror(), wanted.query.since,
                                            subject_of(wanted.query), dialog, made));
    wanted.backup = std::move(read);
  }
  if (wanted.backup) {
    ASSIGN_OR_RETURN(saved, read_saved_keys(destination, wanted));
    ASSIGN_OR_RETURN(undo, destination.plan_undo_to(wanted.query, saved.items, saved.revision));
    made.undo = std::move(undo);
  } else {
    RETURN_IF_ERROR(plan_from_history(*cluster, destination, std::move(wanted), dialog, made));
  }
  for (const std::string& warning : made.undo->warnings) {
    if (std::ranges::count(made.warnings, warning) == 0) made.warnings.push_back(warning);
  }
  if (names_leases && !made.undo->plan.left_alone.empty()) {
    made.warnings.push_back(left_leases_warning(*made.undo));
  }
  return made;
}

}  // namespace paxledger::undo
