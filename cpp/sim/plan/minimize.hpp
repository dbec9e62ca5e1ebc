// Makes a failing run smaller.
#pragma once

#include <cstddef>
#include <functional>

#include "sim/plan/run.hpp"

namespace paxledger::sim {

struct MinimizeOptions {
  std::size_t runs_max = 2000;
};

struct Minimized {
  Plan plan;             // the smallest that was found
  RunResult result;      // of it
  std::size_t runs = 0;  // that were made
};

// The rule that a run broke: the verdict and the text up to the first colon; for liveness, also the
// time at which the cluster had to serve.
[[nodiscard]] std::string rule_of(const RunResult& result);

// Removes faults (delta debugging: Zeller and Hildebrandt, "Simplifying and isolating
// failure-inducing input", 2002), nodes, clients, operations, time and network faults as long as
// the run breaks the same rule. If `report` is not beyond the limits, neither is the result.
// `progress` gets the number of runs so far and of the faults left. Precondition: `report` is that
// of `plan`, and it failed.
[[nodiscard]] Minimized minimize(const Plan& plan, const RunReport& report,
                                 const MinimizeOptions& options,
                                 const std::function<void(std::size_t, std::size_t)>& progress);

}  // namespace paxledger::sim
