// Runs simulations in several processes, so that a crash ends only one run.
#pragma once

#include <cstdint>
#include <functional>

#include "base/result.hpp"
#include "sim/plan/run.hpp"

namespace paxledger::cli {

struct SeedRange {
  std::uint64_t first = 1;
  std::uint64_t last = 1;  // included
  [[nodiscard]] std::uint64_t count() const { return last - first + 1; }
};

// Runs `plan_of(seed)` for every seed of the range in `jobs` processes. Calls `done` on this thread
// with each result, in any order, until it returns false. If a process crashes, its seed gets the
// verdict `assertion`. The processes die with this one. Errors: io.
[[nodiscard]] Result<void> run_seeds(
    const SeedRange& range, std::uint64_t jobs,
    const std::function<sim::Plan(std::uint64_t)>& plan_of,
    const std::function<bool(std::uint64_t seed, const sim::RunResult&)>& done);

}  // namespace paxledger::cli
