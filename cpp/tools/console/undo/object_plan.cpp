// The plan for Kubernetes' objects, and the `paxledger kube` that does the same.
// undo/kube/plans/plan.hpp has the rule by which they go back.
#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/try.hpp"
#include "tools/console/undo/disk_plan.hpp"
#include "tools/console/undo/plan.hpp"
#include "undo/kube/plans/advice.hpp"
#include "undo/kube/plans/controller_fields.hpp"
#include "undo/kube/plans/plan.hpp"

namespace paxledger::console {
namespace {

using ObjectAction = kube::Row::Action;

constexpr auto kDeletionWaitMax = std::chrono::seconds(15);
constexpr std::size_t kMissingObjectsNamed = 20;

std::string shown(std::string_view text) {
  return printable(text, 1000);
}

std::string text_of_note(const kube::Note& note) {
  std::string text = note.text;
  for (std::size_t i = 0; i < std::min(note.rows.size(), kMissingObjectsNamed); ++i)
    text += (i == 0 ? " " : ", ") + note.rows[i].name.text() + note.rows[i].name.place_text();
  if (note.rows.size() > kMissingObjectsNamed)
    text += fmt::format(" and {} more", note.rows.size() - kMissingObjectsNamed);
  return with_commands(printable(text, 10'000), note.commands);
}

// A namespace is listed with its objects.
const std::string& listed_namespace(const kube::ObjectName& name) {
  return name.is(kube::kNamespaces) ? name.name : name.namespace_name;
}

// By namespace; in each, what cannot go back comes first, and what is left alone last.
auto place_in_list(const kube::Row* row) {
  const kube::ObjectName& name = row->name;
  return std::tuple(listed_namespace(name), row->action != ObjectAction::blocked, !row->writes(),
                    !name.is(kube::kNamespaces), name.text());
}

PlanRow row_of_object(const kube::Row& object, const client::Outages& outages) {
  PlanRow row{object.key};
  if (object.action == ObjectAction::restore) row.effect = PlanRow::Effect::restore;
  if (object.action == ObjectAction::revert) row.effect = PlanRow::Effect::revert;
  if (object.action == ObjectAction::blocked) row.effect = PlanRow::Effect::blocked;
  if (object.action == ObjectAction::remove) row.effect = PlanRow::Effect::remove;
  if (object.old && object.action != ObjectAction::remove) {
    row.before = object.present ? kube::content_for(object, object.present->value.view())
                                : object.old->value;
  }
  if (object.present) row.after = object.present->value;

  row.details["object"] = {{"namespace", shown(listed_namespace(object.name))},
                           {"kind", shown(object.name.kind.text())},
                           {"name", shown(object.name.name)}};
  row.details["revision"] = (object.present ? object.present->revision : object.deleted).value();
  if (!object.present) row.details["time"] = object.deleted_at.microseconds() / 1000;
  if (!object.present && outages.lacks_time(object.deleted)) row.details["time_unknown"] = true;
  if (object.action == ObjectAction::remade) row.details["reason"] = "left to its controller";
  if (object.action == ObjectAction::back) row.details["reason"] = "it is back already";
  if (!object.note.empty())
    row.details["reason"] = with_commands(shown(object.note), object.commands);
  return row;
}

// Escapes the signs that --exclude would take for wildcards.
std::string exact_pattern(std::string_view name) {
  std::string pattern;
  for (const char sign : name) {
    if (sign == '*' || sign == '?' || sign == '[' || sign == '\\') pattern += '\\';
    pattern += sign;
  }
  return pattern;
}

std::string problem_of(const kube::Row& row) {
  const std::string place = row.name.namespace_name.empty() ? "" : " in " + row.name.namespace_name;
  return shown(fmt::format("{}{}: {}", row.name.text(), place, row.note));
}

class ObjectPlan final : public Plan {
 public:
  ObjectPlan(SharedPlanner planner, kube::Plan plan, kube::Kinds kinds,
             const client::Outages& outages)
      : planner_(std::move(planner)), plan_(std::move(plan)), kinds_(std::move(kinds)) {
    std::vector<const kube::Row*> sorted;
    sorted.reserve(plan_.rows.size());
    for (const kube::Row& row : plan_.rows) sorted.push_back(&row);
    std::ranges::sort(sorted, {}, place_in_list);
    for (const kube::Row* row : sorted) rows.push_back(row_of_object(*row, outages));
    for (const kube::Note& note : plan_.notes) notes.push_back(text_of_note(note));
  }

  [[nodiscard]] Result<Json> describe(const Ticked& ticked) const override {
    Json answer;
    for (const kube::Row& row : subset(ticked).rows) {
      if (row.writes() || !ticked.contains(row.key)) continue;
      if (answer.is_null()) answer["remark"] = problem_of(row);
      answer["blocked"].push_back(to_hex(row.key));
    }
    if (!answer.is_null()) return answer;
    ASSIGN_OR_RETURN(selection, selection_of(ticked));
    ASSIGN_OR_RETURN(command, command_for(selection));
    return Json{{"command", command}, {"remark", "Owners come first."}};
  }

  [[nodiscard]] Result<Json> carry_out(const Ticked& ticked,
                                       const OnProgress& on_progress) const override {
    const kube::Plan chosen = subset(ticked);
    for (const kube::Row& row : chosen.rows) {
      if (row.writes() || !ticked.contains(row.key)) continue;
      return Error{ErrorCode::bad_request, problem_of(row) + "; nothing was written"};
    }
    kube::Applied applied = planner_->write_objects(chosen, {.on_wait = on_progress});
    std::erase_if(applied.missing, [&](const kube::Row& row) { return !ticked.contains(row.key); });
    if (applied.is_complete()) {
      const Revision last = applied.revisions.empty() ? Revision(0) : applied.revisions.back();
      return with_alarm_warning(planner_->destination(), {{"count", applied.back + applied.removed},
                                                          {"remade", applied.remade},
                                                          {"revision", last.value()}});
    }
    std::string text =
        fmt::format("{} of {} objects are known to be back", applied.back, ticked.size());
    if (applied.error) text += "\n" + applied.error->message;
    for (std::size_t i = 0; i < std::min(applied.missing.size(), kMissingObjectsNamed); ++i) {
      text += "\n" + problem_of(applied.missing[i]);
    }
    return Error{ErrorCode::compare_failed, text};
  }

 private:
  [[nodiscard]] kube::Plan subset(const Ticked& ticked) const {
    std::set<std::string> others;
    for (const kube::Row& row : plan_.rows) {
      if (row.writes() && !ticked.contains(row.key)) others.insert(row.key);
    }
    kube::Plan chosen = plan_;
    chosen.deselect(others);
    return chosen;
  }

  // A blocked row is excluded too, since its obstacle may be gone when the command runs.
  [[nodiscard]] Result<kube::Selection> selection_of(const Ticked& ticked) const {
    kube::Selection selection = plan_.request.selection;
    for (const kube::Row& row : plan_.rows) {
      const bool may_write = row.writes() || row.action == ObjectAction::blocked;
      if (!may_write || ticked.contains(row.key)) continue;
      // With its empty namespace in front, as in /namespace/shop, the content stays selected.
      const bool has_content = row.name.is(kube::kNamespaces) || row.name.is(kube::kDefinitions);
      const bool needs_namespace =
          has_content ||
          (!row.name.namespace_name.empty() && row.name.namespace_name != selection.namespace_name);
      selection.excluded.push_back(
          exact_pattern((needs_namespace ? row.name.namespace_name + "/" : "") + row.name.text()));
    }
    ASSIGN_OR_RETURN(selector, kube::Selector::of(selection, kinds_));
    for (const kube::Row& row : plan_.rows) {
      if (!row.writes() || selector.excludes(row.name) != ticked.contains(row.key)) continue;
      return Error{ErrorCode::bad_request,
                   "no command can tell " + shown(row.name.text()) + " from another row"};
    }
    return selection;
  }

  [[nodiscard]] Result<std::string> command_for(const kube::Selection& selection) const {
    kube::Request request = plan_.request;
    request.selection = selection;
    // With a fixed end, the command selects the same objects later.
    request.until = {plan_.request.until.revision.value_or(plan_.revision), {}};
    return kube::shell_command_of(request).text();
  }

  const SharedPlanner planner_;
  const kube::Plan plan_;
  const kube::Kinds kinds_;
};

kube::Request request_of(const PlanQuery& query) {
  kube::Request request;
  request.verb = query.only_undeletes ? kube::Request::Verb::undelete : kube::Request::Verb::undo;
  request.selection.prefix = query.prefix;
  request.selection.namespace_name = query.namespace_name;
  request.selection.all_namespaces = query.namespace_name.empty();
  if (!query.kind.empty()) request.selection.objects = {query.kind};
  request.since = kv::Moment{query.since};
  request.until = {query.until};
  request.connection_words = {"-f", query.file};
  return request;
}

}  // namespace

Result<NewPlan> plan_objects(const SharedPlanner& planner, const PlanQuery& query) {
  // A request cannot wait for an answer, so disks that can be kept get a plan of their own. The
  // user must also learn at once of a disk that only kubectl can keep.
  undo::Dialog dialog;
  dialog.ask_about_disks = [](const undo::Dialog::Disks& own, const auto& /*others*/) {
    return own.empty() ? undo::Dialog::Answer::leave : undo::Dialog::Answer::stop;
  };
  ASSIGN_OR_RETURN(made, planner->plan_objects({.request = request_of(query),
                                                .pace = {.wait_max = kDeletionWaitMax},
                                                .waits_despite_disks = false},
                                               dialog));
  NewPlan plan;
  if (made.is_stopped) {
    plan = plan_disks(planner, std::move(made.plan.request), std::move(made.disks));
  } else {
    std::vector<kube::Note>& notes = made.plan.notes;
    for (const kube::Disk& disk : made.disks) notes.insert(notes.begin(), note_on_keeping(disk));
    ASSIGN_OR_RETURN(kinds, kube::read_kinds(planner->store(), query.prefix, made.plan.since));
    plan =
        std::make_shared<ObjectPlan>(planner, std::move(made.plan), std::move(kinds), made.outages);
    RETURN_IF_ERROR(check_plan_size(plan->rows.size(), plan->bytes()));
  }
  add_remarks(planner->destination(), made, *plan);
  return plan;
}

}  // namespace paxledger::console
