#include "tools/cli/kube/kube_plan_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "undo/kube/plans/controller_fields.hpp"

namespace paxledger::cli {
namespace {

using PlanAction = kube::Row::Action;

// More rows than this share one line if they are left alone for the same reason.
constexpr std::ptrdiff_t kSeparateRowsMax = 3;
// The most objects that a note names. The others are counted by kind.
constexpr std::size_t kNoteRowsMax = 10;

char mark_of(PlanAction action) {
  if (action == PlanAction::restore) return '+';
  if (action == PlanAction::revert) return '~';
  if (action == PlanAction::remove) return '-';
  return action == PlanAction::blocked ? '!' : ' ';
}

// Returns a text such as "6 pods, 1 endpointslice".
std::string counts_by_kind(const std::vector<const kube::Row*>& rows) {
  std::map<std::pair<std::string, std::string>, std::size_t> counts;
  for (const kube::Row* row : rows) ++counts[{row->name.kind.singular, row->name.kind.plural}];
  arguments::Words parts;
  parts.reserve(counts.size());
  for (const auto& [names, count] : counts) {
    parts.push_back(fmt::format("{} {}", count, escape(count == 1 ? names.first : names.second)));
  }
  return arguments::join(parts, ", ");
}

std::string counts_line(const kube::Plan& plan, PlanAction action, const char* title) {
  std::vector<const kube::Row*> rows;
  for (const kube::Row& row : plan.rows) {
    if (row.action == action) rows.push_back(&row);
  }
  return rows.empty() ? "" : fmt::format("  {}: {}\n", title, counts_by_kind(rows));
}

}  // namespace

std::string indented_commands(const std::vector<std::string>& commands) {
  std::string text;
  for (const std::string& command : commands) text += fmt::format("      {}\n", command);
  return text;
}

arguments::Words KubePlanPrinter::diff_of(const kube::Row& row) const {
  if (row.action != PlanAction::revert) return {};
  // The data of a record is one compressed line, and its label says what matters.
  const bool is_record = kube::record_name_of(row.name).has_value();
  if (is_record && !kubernetes::is_encrypted(row.old->value.view())) {
    const auto status = [&row](const kube::StoredObject& version) {
      return escape(kube::record_status_of(row.key, version.value.view()));
    };
    return {"- status: " + status(*row.present), "+ status: " + status(*row.old)};
  }
  const SharedBytes wanted = kube::content_for(row, row.present->value.view());
  return marked(kube::diff_objects(row.key, row.present->value, wanted, style_));
}

std::string KubePlanPrinter::row_text(const kube::Row& row) const {
  const std::string name = object_text(row.name, selection_);
  const char* verdict = row.action == PlanAction::left ? "left alone: " : "";
  std::string text = row.note.empty() ? fmt::format("{} {}\n", mark_of(row.action), name)
                                      : fmt::format("{} {:<30}  {}{}\n", mark_of(row.action), name,
                                                    verdict, escape(row.note));
  text += indented_commands(row.commands);
  for (const std::string& line : diff_of(row)) text += fmt::format("    {}\n", line);
  return text;
}

std::string KubePlanPrinter::rows_text(const std::vector<kube::Row>& rows) const {
  std::string text;
  for (auto row = rows.begin(); row != rows.end();) {
    const auto differs = [&row](const kube::Row& other) {
      return other.action != PlanAction::left || !other.commands.empty() ||
             other.note != row->note || !other.name.is(row->name.kind.folder);
    };
    const auto end = std::find_if(row, rows.end(), differs);
    if (end - row <= kSeparateRowsMax) {
      if (row->action != PlanAction::remade && row->action != PlanAction::back)
        text += row_text(*row);
      ++row;
      continue;
    }
    const std::string reason = escape(row->note);
    arguments::Words names;
    for (; row != end; ++row) names.push_back(object_text(row->name, selection_));
    text += fmt::format("  {}  each left alone: {}\n", arguments::join(names, ", "), reason);
  }
  return text;
}

std::string KubePlanPrinter::note_text(const kube::Note& note) const {
  std::string text = fmt::format("note: {}\n", escape(note.text));
  std::vector<const kube::Row*> others;
  std::size_t named = 0;
  std::string blocked;
  for (const kube::Row& row : note.rows) {
    const std::string name = object_text(row.name, selection_);
    if (row.action == PlanAction::blocked) {
      blocked += fmt::format("    {}, which cannot go back: {}\n", name, escape(row.note));
    } else if (named++ < kNoteRowsMax) {
      text += fmt::format("    {}\n", name);
    } else {
      others.push_back(&row);
    }
  }
  if (!others.empty()) text += fmt::format("    and {}\n", counts_by_kind(others));
  if (!note.rows.empty() && !note.commands.empty()) text += "    To take that back too:\n";
  return text + indented_commands(note.commands) + blocked;
}

std::string KubePlanPrinter::plan_text(const kube::Plan& plan) const {
  std::string text = rows_text(plan.rows) +
                     counts_line(plan, PlanAction::remade, "left to the controllers") +
                     counts_line(plan, PlanAction::back, "in place already");
  const auto is_unseen = [](const kube::Row& row) {
    return row.writes() && kubernetes::is_encrypted(row.old->value.view());
  };
  if (std::ranges::any_of(plan.rows, is_unseen)) {
    text +=
        "  encrypted objects return byte for byte: their content, owners and finalizers cannot be "
        "seen\n";
  }
  for (const kube::Note& note : plan.notes) text += note_text(note);
  return text;
}

Json KubePlanPrinter::rows_json(const std::vector<kube::Row>& rows) const {
  Json list = Json::array();
  for (const kube::Row& row : rows) {
    Json& json = list.emplace_back(object_json(row.key, row.name));
    json["action"] = to_string(row.action);
    if (!row.note.empty()) json["note"] = row.note;
    if (!row.commands.empty()) json["commands"] = row.commands;
    if (row.action == PlanAction::revert) json["diff"] = diff_of(row);
  }
  return list;
}

Json KubePlanPrinter::notes_json(const std::vector<kube::Note>& notes) const {
  Json list = Json::array();
  for (const kube::Note& note : notes) {
    list.push_back(
        {{"text", note.text}, {"objects", rows_json(note.rows)}, {"commands", note.commands}});
  }
  return list;
}

}  // namespace paxledger::cli
