#include "tools/cli/history/burst_list.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "tools/cli/history/difference_list.hpp"

namespace paxledger::cli {
namespace {

Json burst_json(const kv::Tally& burst) {
  Json json{{"from", format_time(burst.from.microseconds())},
            {"to", format_time(burst.to.microseconds())},
            {"user", burst.user}};
  set_bytes(json, "prefix", burst.prefix);
  json.update({{"created", burst.created},
               {"changed", burst.changed},
               {"deleted", burst.deleted},
               {"since", burst.since.value()},
               {"until", burst.until.value()}});
  return json;
}

// The names come from keys, which need not be UTF-8.
template <typename Names>
Json escaped_burst_names(const Names& names) {
  Json list = Json::array();
  for (const std::string& name : names) list.push_back(escape(name));
  return list;
}

Json burst_json(const kube::Burst& burst) {
  Json json = burst_json(burst.changes);
  json["kubernetes"] = burst.deletes ? "undelete" : "undo";
  set_bytes(json, "namespace", burst.namespace_name);
  json["objects"] = escaped_burst_names(burst.object_names());
  json["more_objects"] = burst.has_more_objects;
  json["tools"] = escaped_burst_names(burst.tools);
  json["users"] = escaped_burst_names(burst.users);
  if (!burst.release.empty()) set_bytes(json, "release", burst.release);
  json["routine"] = burst.is_routine;
  return json;
}

std::string burst_cell(const std::string& text) {
  return text.empty() ? "-" : escape(text);
}

std::vector<std::string> burst_row(const kv::Tally& burst) {
  return {short_time(burst.from),
          short_time(burst.to),
          burst_cell(burst.user),
          burst.prefix.empty() ? "\"\"" : escape(burst.prefix),
          fmt::format("{:7}", burst.created),
          fmt::format("{:7}", burst.changed),
          fmt::format("{:7}", burst.deleted),
          std::to_string(burst.since.value())};
}

std::string burst_objects_cell(const kube::Burst& burst) {
  constexpr std::size_t kNamesShown = 3;
  std::vector<std::string> names = burst.object_names();
  const bool has_more = burst.has_more_objects || names.size() > kNamesShown;
  names.resize(std::min(names.size(), kNamesShown));
  return fmt::format("{}{}{}", burst.is_routine ? "(routine) " : "",
                     escape(fmt::to_string(fmt::join(names, ", "))), has_more ? ", …" : "");
}

std::vector<std::string> burst_row(const kube::Burst& burst) {
  constexpr std::size_t kUserColumn = 2;
  std::vector<std::string> row = burst_row(burst.changes);
  row[kUserColumn] = burst_cell(fmt::to_string(fmt::join(burst.users, ",")));
  row.push_back(burst_cell(burst.namespace_name));
  const std::string tool = burst.tools.empty() ? "" : *burst.tools.begin();
  row.push_back(burst_cell(tool) + (burst.tools.size() > 1 ? ",…" : ""));
  row.push_back(burst_objects_cell(burst));
  return row;
}

}  // namespace

void BurstList::add(const kv::Tally& keys) {
  hold({keys});
}

void BurstList::add(const kube::Burst& objects) {
  hold({objects.changes, objects});
}

void BurstList::hold(Held held) {
  if (held.changes.count() < changes_min_) {
    has_small_ones_ = true;
    return;
  }
  holds_objects_ = holds_objects_ || held.objects.has_value();
  held_.push_back(std::move(held));
}

bool BurstList::should_print() const {
  constexpr std::size_t kHeldMax = 10'000;
  return holds_objects_ || held_.size() >= kHeldMax;
}

void BurstList::print() {
  if (holds_objects_) {
    const auto since = [](const Held& held) { return held.changes.since; };
    std::ranges::stable_sort(held_, std::greater(), since);
  }
  for (const auto& [changes, objects] : held_) {
    if (is_full()) break;
    if (is_empty() || (holds_objects_ && !has_object_columns_)) print_heading(holds_objects_);
    ++count_;
    const bool has_times = !outages_.has(changes.until);
    if (options_.json()) {
      Json json = objects ? burst_json(*objects) : burst_json(changes);
      if (!has_times) json["times_unknown"] = true;
      listing_.add_item(json);
    } else {
      std::vector<std::string> row = objects ? burst_row(*objects) : burst_row(changes);
      if (!has_times) row[0] = row[1] = kUnknownTime;
      if (has_object_columns_ && !objects) row.insert(row.end(), {"-", "-", "-"});
      listing_.add_row(std::move(row));
    }
  }
  held_.clear();
  holds_objects_ = false;
}

void BurstList::print_heading(bool has_objects) {
  if (!is_empty()) listing_.add_text("\n");
  std::vector<std::string> row{"FROM",    "TO",      "USER",    "PREFIX",
                               "CREATED", "CHANGED", "DELETED", "SINCE"};
  if (has_objects) row.insert(row.end(), {"NAMESPACE", "TOOL", "OBJECTS"});
  listing_.add_row(std::move(row));
  has_object_columns_ = has_objects;
}

}  // namespace paxledger::cli
