#include "tools/console/undo/plan.hpp"

#include <fmt/format.h>

#include <array>

#include "base/try.hpp"
#include "undo/kube/objects/prefixes.hpp"

namespace paxledger::console {

std::size_t Plan::bytes() const {
  std::size_t sum = 0;
  for (const PlanRow& row : rows) {
    sum += row.key.size();
    if (row.before) sum += row.before->size();
    if (row.after) sum += row.after->size();
  }
  return sum;
}

Json Plan::json() const {
  static constexpr std::array kEffects = {"restore", "revert", "delete", "blocked", "none"};
  Json answer{{"rows", Json::array()}, {"notes", notes}, {"kubernetes_prefixes", Json::array()}};
  if (plan_again) answer["plan_again"] = true;
  if (needs_into_etcd) answer["needs_into_etcd"] = true;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const PlanRow& row = rows[i];
    const char* const write = row.before ? "changed" : "created";
    Json& item = answer["rows"].emplace_back(row.details);
    item["row"] = i;
    item["key"] = to_hex(row.key);
    item["effect"] = kEffects.at(static_cast<std::size_t>(row.effect));
    item["change"] = row.after ? write : "deleted";
  }
  for (const std::string& prefix : kubernetes_prefixes) {
    answer["kubernetes_prefixes"].push_back(to_hex(prefix));
  }
  return answer;
}

Result<void> check_plan_size(std::size_t rows, std::size_t bytes) {
  if (rows <= kPlanRowsMax && bytes <= kPlanBytesMax) return {};
  return Error{ErrorCode::too_large,
               fmt::format("the console shows plans of up to {} rows and {} MiB; choose a longer "
                           "prefix or a shorter time, or use the command line",
                           kPlanRowsMax, kPlanBytesMax >> 20)};
}

Result<SharedPlan> make_plan(const undo::Destination::Setup& setup, PlanQuery query,
                             const std::stop_token& stop) {
  ASSIGN_OR_RETURN(planner, undo::Planner::open(setup, query.prefix, stop));
  kube::Prefixes prefixes(*setup.cluster);
  ASSIGN_OR_RETURN(kinds, prefixes.find(query.prefix));
  if (kinds != nullptr) query.prefix = kinds->prefix();
  ASSIGN_OR_RETURN(plan,
                   kinds == nullptr ? plan_keys(planner, query) : plan_objects(planner, query));
  return SharedPlan(plan);
}

void add_remarks(const undo::Destination& destination, const undo::Remarks& remarks, Plan& plan) {
  for (const std::string& warning : remarks.warnings) {
    plan.notes.push_back("Warning: " + warning + ".");
  }
  if (remarks.lack_of_room) plan.notes.push_back("Warning: " + remarks.lack_of_room->message + ".");
  if (const std::string target = destination.etcd_text(); !target.empty()) {
    plan.notes.push_back("The undo writes into " + target + ".");
  }
  plan.needs_into_etcd = !destination.check_writable();
}

Json with_alarm_warning(const undo::Destination& destination, Json answer) {
  if (const auto warning = destination.alarm_warning()) answer["warning"] = *warning;
  return answer;
}

}  // namespace paxledger::console
