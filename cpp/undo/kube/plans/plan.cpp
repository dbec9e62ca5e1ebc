#include "undo/kube/plans/plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "cmdline/arguments/words.hpp"
#include "undo/kube/objects/object.hpp"
#include "undo/kube/plans/controller_fields.hpp"
#include "undo/kube/plans/controllers.hpp"
#include "undo/kube/plans/early_deletions.hpp"
#include "undo/kube/plans/foreign_objects.hpp"
#include "undo/kube/plans/order.hpp"
#include "undo/kube/plans/related_objects.hpp"
#include "undo/kube/plans/releases.hpp"
#include "undo/kube/plans/services.hpp"
#include "undo/kube/plans/verdicts.hpp"

namespace paxledger::kube {
namespace {

Duration time_between(Timestamp first, Timestamp second) {
  constexpr std::uint64_t kYearMicroseconds = 31'536'000'000'000;
  if (second <= first) return {};
  return std::chrono::microseconds(
      std::min(second.microseconds() - first.microseconds(), kYearMicroseconds));
}

Result<void> check_services(Store& store, const Kinds& kinds, std::vector<Row>& rows) {
  const auto is_service = [](const Row& row) { return row.writes() && row.name.is(kServices); };
  if (std::ranges::none_of(rows, is_service)) return {};
  ASSIGN_OR_RETURN(claims, ServiceClaims::read(store, kinds));
  for (Row& row : rows) {
    if (!is_service(row)) continue;
    const std::string_view value = row.old->value.view();
    if (is_encrypted(value)) row.warn("its address and node ports cannot be checked");
    if (const std::string conflict = claims.conflict_of(row.name, value); !conflict.empty()) {
      row.decide(Row::Action::blocked, conflict);
    } else {
      claims.add(row.name, value);
    }
  }
  return {};
}

// The garbage collector remembers deleted UIDs, and never asks again whether they exist.
void note_several_owners(Plan& plan) {
  arguments::Words names;
  for (const Row& row : plan.rows) {
    if (row.action != Row::Action::restore || row.owners.empty()) continue;
    if (Object(row.old->value.view()).owners().size() > 1) names.push_back(row.name.text());
  }
  if (names.empty()) return;
  const std::string others = names.size() == 1 ? "" : fmt::format(" and {} more", names.size() - 1);
  plan.notes.push_back({fmt::format(
      "Restart kube-controller-manager afterwards, for {}{} with several owners. Until then, its "
      "garbage collector counts the returned owners as deleted, so the deletion of any one owner "
      "would delete the object.",
      names.front(), others)});
}

// A moment before the creation of an object takes none of its changes back. That is easy to miss.
Result<void> note_young_objects(Store& store, Plan& plan) {
  if (!plan.request.has_history) return {};
  bool has_any = false;
  for (Row& row : plan.rows) {
    if (row.action != Row::Action::left || row.old || !row.present || record_name_of(row.name))
      continue;
    std::optional<SharedBytes> first;
    RETURN_IF_ERROR(store.each_change(kv::KeyRange::of_key(row.key), plan.since,
                                      row.present->revision,
                                      [&first](const kv::PastChange& change) {
                                        if (change.value) first = change.value;
                                      }));
    if (!first || has_same_own_content(row, first->view(), row.present->value.view())) continue;
    row.warn("it has changed since it was created");
    has_any = true;
  }
  if (has_any) {
    plan.notes.push_back(
        {"Objects that are younger than the moment keep their later changes. To take those back, "
         "use a later --since from `paxledger activity`, or none for the last change of a named "
         "object or release."});
  }
  return {};
}

// Returns the request with the revisions of its moments.
Result<Request> with_revisions(Store& store, Request request) {
  // A time with whole seconds means the end of that second.
  if (request.since && request.since->time &&
      time_between(store.now(), *request.since->time) > std::chrono::seconds(1)) {
    return Error{ErrorCode::configuration,
                 fmt::format("--since is in the future: {}", to_utc_text(*request.since->time))};
  }
  if (request.since) {
    ASSIGN_OR_RETURN(since, store.revision_at(*request.since));
    request.since = kv::Moment{since, {}};
  } else if (!request.backup && request.verb == Request::Verb::undo &&
             !request.selection.release.empty()) {
    ASSIGN_OR_RETURN(since, find_last_upgrade(store, request.selection));
    request.since = kv::Moment{since, {}};
  }
  return request;
}

struct Draft {
  Plan plan;
  Selector selector;
};

Result<Draft> plan_at_once(Store& store, Request request) {
  const Revision since = request.since ? *request.since->revision : Revision(0);
  ASSIGN_OR_RETURN(until, store.revision_at(request.until));
  ASSIGN_OR_RETURN(now, store.revision_at({}));
  if (until < since) return Error{ErrorCode::configuration, "--until is before --since"};
  if (!request.until.is_present()) request.until = {until, {}};
  ASSIGN_OR_RETURN(kinds, read_kinds(store, request.selection.prefix, request.since ? since : now));
  if (request.backup) add_kinds_of(*request.backup, kinds);
  ASSIGN_OR_RETURN(selector, Selector::of(request.selection, kinds));
  if (!request.since && !request.backup) {
    if (request.verb == Request::Verb::undelete)
      return Error{ErrorCode::configuration, "add --since or --backup"};
    if (selector.named_keys().empty()) {
      return Error{ErrorCode::configuration, "name an object, or add --since or --backup"};
    }
  }
  ASSIGN_OR_RETURN(rows, find_candidates(store, request, selector, since, until));
  const std::size_t found = rows.size();
  // Without a history, only the backup knows a release that was uninstalled.
  if (rows.empty() || (selector.release() && request.has_history)) {
    RETURN_IF_ERROR(selector.check_place(store));
  }
  RETURN_IF_ERROR(judge(store, request, selector, rows));
  RETURN_IF_ERROR(block_early_deletions(store, request, selector, since, rows));
  ASSIGN_OR_RETURN(notes, judge_releases(store, request, selector, {since, until}, rows));
  Plan plan{std::move(request), since, now, in_order(std::move(rows)), std::move(notes)};
  invariant(plan.rows.size() >= found, "each object of the selection has a row");
  // A Service that cannot return must not take a port from another one.
  stop_dependents(plan.rows);
  RETURN_IF_ERROR(check_services(store, kinds, plan.rows));
  stop_dependents(plan.rows);
  return Draft{std::move(plan), std::move(selector)};
}

// Adds the parts of a plan that change no write, and so are needed only for the last draft.
Result<Plan> finished(Store& store, Draft draft) {
  const auto plan_other = [&store](const Request& other) -> Result<Plan> {
    ASSIGN_OR_RETURN(request, with_revisions(store, other));
    ASSIGN_OR_RETURN(made, plan_at_once(store, std::move(request)));
    return std::move(made.plan);
  };
  RETURN_IF_ERROR(check_controllers(store, draft.selector.kinds(), draft.plan.rows));
  // Helm's commands come after ours, since Helm makes a new object for each one that is missing.
  const std::vector<Note> of_helm = std::exchange(draft.plan.notes, {});
  RETURN_IF_ERROR(note_related_objects(store, draft.selector, plan_other, draft.plan));
  RETURN_IF_ERROR(note_foreign_objects(store, draft.selector, draft.plan));
  draft.plan.notes.insert(draft.plan.notes.end(), of_helm.begin(), of_helm.end());
  note_several_owners(draft.plan);
  RETURN_IF_ERROR(note_young_objects(store, draft.plan));
  return std::move(draft.plan);
}

// Returns what to wait for, or an empty text. `seen` is the newest deletion of the plan before, so
// the waiting also ends if this machine's clock is behind.
std::string reason_to_wait(const Plan& plan, Timestamp now, Duration settle, Revision& seen) {
  const Revision before = seen;
  std::string reason;
  for (const Row& row : plan.rows) {
    if (row.awaits_deletion && (reason.empty() || row.name.is(kNamespaces))) {
      reason = fmt::format("{}: {}", row.name.text(), row.note);
    }
  }
  for (const Row& row : plan.rows) {
    if (row.action != Row::Action::restore || row.deleted <= before) continue;
    seen = std::max(seen, row.deleted);
    if (reason.empty() && time_between(row.deleted_at, now) < settle)
      reason = "the deleting to stop";
  }
  return reason;
}

}  // namespace

std::string_view to_string(Row::Action action) {
  constexpr std::string_view kNames[] = {"restore", "revert", "remove", "blocked",
                                         "left",    "remade", "back"};
  return kNames[static_cast<std::size_t>(action)];
}

void Plan::deselect(const std::set<std::string>& keys) {
  for (Row& row : rows) {
    const bool is_selected = row.writes() || row.action == Row::Action::blocked;
    if (is_selected && keys.contains(row.key)) row.decide(Row::Action::left, "it is not selected");
  }
  stop_dependents(rows, Row::Action::blocked);
}

std::size_t Plan::count(Row::Action action) const {
  return static_cast<std::size_t>(std::ranges::count(rows, action, &Row::action));
}

std::string Plan::summary() const {
  arguments::Words parts;
  const auto add = [&](Row::Action action, const char* of_one, const char* of_many) {
    const std::size_t number = count(action);
    if (number == 0) return;
    const char* noun = number == 1 ? "object " : "objects ";
    if (action == Row::Action::remove) noun = "";
    parts.push_back(
        fmt::format("{} {}{}", number, parts.empty() ? noun : "", number == 1 ? of_one : of_many));
  };
  add(Row::Action::restore, "returns", "return");
  add(Row::Action::revert, "gets its old content", "get their old content");
  add(Row::Action::remove, "of Helm's records is removed", "of Helm's records are removed");
  if (parts.empty()) {
    add(Row::Action::blocked, "cannot go back", "cannot go back");
    if (!parts.empty()) return parts.front() + ". Nothing changes.";
    return request.verb == Request::Verb::undo ? "Nothing to undo." : "Nothing to undelete.";
  }
  add(Row::Action::blocked, "cannot", "cannot");
  const bool repeats = std::ranges::any_of(rows, &Row::is_undone_already);
  return arguments::join(parts, ", ") + ". Nothing else changes." +
         (repeats ? " The change is undone already, so this REPEATS it." : "");
}

Result<Plan> make_plan(Store& store, const Request& request, const Pace& pace) {
  ASSIGN_OR_RETURN(fixed, with_revisions(store, request));
  const Duration interval = std::max<Duration>(pace.settle, std::chrono::milliseconds(100));
  Revision seen;
  for (Duration waited{0};; waited += interval) {
    // Planning takes time, and a deletion during that time is not in the plan.
    const Timestamp started = store.now();
    ASSIGN_OR_RETURN(draft, plan_at_once(store, fixed));
    const std::string reason = reason_to_wait(draft.plan, started, pace.settle, seen);
    if (reason.empty() || waited >= pace.wait_max) return finished(store, std::move(draft));
    pace.on_wait("waiting for " + reason);
    RETURN_IF_ERROR(store.pause(interval));
  }
}

}  // namespace paxledger::kube
