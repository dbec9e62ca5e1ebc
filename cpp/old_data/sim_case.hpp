// Saved cases of the simulator, of every version.
//
//   case := a plan (sim/plan/plan_json.hpp) whose first member is "paxledger_case": 2
//
// A plan without that member is a case too: of version 1 if it has the names of the release
// 6ae62e5, else of version 2.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace paxledger::old_data {

struct CasePlan {
  std::string plan;
  std::vector<std::string> warnings;  // how the run differs from the one that was saved
};

// What is not a case stays as it is, for sim::parse_plan to refuse. Errors: bad_request, for
// another version.
[[nodiscard]] Result<CasePlan> plan_of_case(std::string_view text);

// Precondition: the plan is from sim::to_json.
[[nodiscard]] std::string case_of_plan(std::string_view plan);

}  // namespace paxledger::old_data
