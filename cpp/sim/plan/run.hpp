// Runs of a simulated cluster, from a plan to a verdict.
//
// First a safety phase with faults, then everything is healed and progress is demanded.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "sim/faults/fault.hpp"
#include "sim/plan/profile.hpp"
#include "sim/world/event.hpp"

namespace paxledger::sim {

// All that a run follows from.
struct Plan {
  std::uint64_t seed = 0;
  Profile profile;
  bool random_faults = true;  // whether the faults of the profile happen
  std::vector<TimedFault> script;

  // What `paxledger sim --seed` runs: a profile that is drawn from the seed.
  [[nodiscard]] static Plan draw(std::uint64_t seed);
};
// Whether the plan has all nodes that its script names. Errors: bad_request, with the fault.
[[nodiscard]] Result<void> check_script(const Plan& plan);

enum class RunVerdict : std::uint8_t {
  passed,
  assertion,    // an assertion in the code failed (base/invariant.hpp), or the process ended
  liveness,     // the cluster does not serve in time, although it could
  correctness,  // a guarantee was violated (docs/guarantees.md)
};
[[nodiscard]] std::string_view to_string(RunVerdict verdict);

struct RunResult {
  RunVerdict verdict = RunVerdict::passed;
  std::string failure;  // the rule that was violated, and how
  std::string profile;  // what kind of run it was
  std::uint64_t trace_hash = 0;
  Duration simulated{0};  // in all
  std::uint64_t height = 0;
  std::uint64_t answered = 0;
  std::uint64_t faults = 0;
  std::uint64_t elections = 0;
  std::uint64_t recovery_ms = 0;          // virtual time from the healing to full service
  double recovery_election_timeouts = 0;  // the same, in election timeouts of the run
  std::vector<std::string> excuses;       // that the checks have used (sim/checks/excuses.hpp)

  [[nodiscard]] bool passed() const { return verdict == RunVerdict::passed; }
};

struct RunReport {
  RunResult result;
  std::vector<TimedFault> faults;  // all that happened, as a script
  // The script did more than a cluster can survive (RandomFaults::allows).
  bool beyond_limits = false;
};

// Equal plans give equal runs, on every machine, build type and compiler. A broken invariant is a
// verdict. `watcher` hears of every event.
[[nodiscard]] RunReport run(const Plan& plan,
                            const std::function<void(const Event&)>& watcher = {});

}  // namespace paxledger::sim
