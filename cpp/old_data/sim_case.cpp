#include "old_data/sim_case.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "base/ids.hpp"
#include "base/json/text.hpp"

namespace paxledger::old_data {
namespace {

constexpr const char* kCaseVersionName = "paxledger_case";
constexpr int kCaseVersion = 2;

// Null if it is not there.
nlohmann::json take_member(nlohmann::json& object, const char* name) {
  if (!object.contains(name)) return nullptr;
  nlohmann::json value = std::move(object[name]);
  object.erase(name);
  return value;
}

void rename_member(nlohmann::json& object, const char* from, const char* to) {
  if (object.contains(from) && !object.contains(to)) object[to] = take_member(object, from);
}

// Returns what it has left out.
std::vector<std::string> adapt_version_1(nlohmann::json& plan) {
  std::vector<std::string> left_out;
  bool tampers = false;
  rename_member(plan, "misfortunes", "random_faults");
  if (plan.contains("faults")) {
    rename_member(plan["faults"], "disasters_in_ten", "sequences_in_ten");
    tampers = take_member(plan["faults"], "tampering") == true;
  }
  if (plan.contains("work")) {
    rename_member(plan["work"], "patience_ms_max", "timeout_ms_max");
    const auto rests = take_member(plan["work"], "rest_permille");
    if (rests.is_number() && rests != 0) left_out.emplace_back("clients that repeat open_session");
  }
  if (plan.contains("script") && plan["script"].is_array()) {
    tampers |= 0 < std::erase_if(plan["script"].get_ref<nlohmann::json::array_t&>(),
                                 [](const nlohmann::json& fault) {
                                   return fault.contains("kind") && fault["kind"] == "tamper";
                                 });
  }
  if (tampers) left_out.emplace_back("blocks that are altered on their way");
  return left_out;
}

// Tells whether the member named a cluster version that no node serves.
bool raise_to_lowest_version(nlohmann::json& object, const char* name) {
  if (!object.contains(name)) return false;
  nlohmann::json& version = object[name];
  if (!version.is_number_unsigned() || version == 0 || version >= kVersionMin.value()) return false;
  version = kVersionMin.value();
  return true;
}

// Tells whether the plan had such programs.
bool replace_old_programs(nlohmann::json& plan) {
  bool has_old = raise_to_lowest_version(plan, "program_version");
  if (!plan.contains("script") || !plan["script"].is_array()) return has_old;
  for (nlohmann::json& fault : plan["script"]) {
    if (!fault.contains("kind") || fault["kind"] != "install") continue;
    has_old = raise_to_lowest_version(fault, "amount") || has_old;
  }
  return has_old;
}

}  // namespace

Result<CasePlan> plan_of_case(std::string_view text) {
  auto plan = json::parse<nlohmann::json>(text);
  if (!plan.is_object()) return CasePlan{std::string(text), {}};
  const auto version = take_member(plan, kCaseVersionName);
  std::vector<std::string> warnings;
  // Version 1 always has this member, so a plan that somebody wrote is never changed in silence.
  if (version == 1 || (version.is_null() && plan.contains("misfortunes"))) {
    for (const std::string& each : adapt_version_1(plan)) {
      warnings.push_back("the case is of an older release, and runs without " + each);
    }
  } else if (!version.is_null() && version != kCaseVersion) {
    return Error{ErrorCode::bad_request,
                 fmt::format("the case has version {}, and this program reads up to {}; use the "
                             "release that wrote it",
                             json::to_text(version), kCaseVersion)};
  }
  if (replace_old_programs(plan)) {
    warnings.push_back(
        fmt::format("the case has programs below cluster version {0}, and runs them at version {0}",
                    kVersionMin.value()));
  }
  return CasePlan{json::to_text(plan), std::move(warnings)};
}

std::string case_of_plan(std::string_view plan) {
  return fmt::format("{{\"{}\":{},{}", kCaseVersionName, kCaseVersion, plan.substr(1));
}

}  // namespace paxledger::old_data
