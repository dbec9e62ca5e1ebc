#include "sim/plan/run.hpp"

#include "sim/checks/broken_invariant.hpp"
#include "sim/run/simulation.hpp"

namespace paxledger::sim {

Plan Plan::draw(std::uint64_t seed) {
  Plan plan;
  plan.seed = seed;
  Prng prng(Seed{seed});
  plan.profile = Profile::draw(prng);
  if (seed % 8 == 0) plan.profile.use_bus();
  return plan;
}

Result<void> check_script(const Plan& plan) {
  const std::uint32_t nodes = plan.profile.options.nodes;
  for (const TimedFault& timed : plan.script) {
    if (!names_above(timed.fault, nodes)) continue;
    return Error{ErrorCode::bad_request,
                 "the script names a node that is not there: " + describe(timed.fault) +
                     "; there are " + std::to_string(nodes) + " nodes"};
  }
  return {};
}

std::string_view to_string(RunVerdict verdict) {
  static constexpr std::string_view kNames[] = {"passed", "assertion", "liveness", "correctness"};
  return kNames[static_cast<std::size_t>(verdict)];
}

RunReport run(const Plan& plan, const std::function<void(const Event&)>& watcher) {
  const CatchInvariants catching;
  RunReport report;
  Simulation simulation(plan, watcher);
  try {
    simulation.run_until(plan.profile.safety_phase);
    report.result = simulation.finish();
  } catch (const BrokenInvariant& broken) {
    report.result.verdict = RunVerdict::assertion;
    report.result.failure = std::string("invariant: ") + broken.what();
    report.result.profile = plan.profile.describe();
    report.result.trace_hash = simulation.world().trace_hash();
    report.result.simulated = simulation.now();
  }
  report.faults = simulation.faults();
  report.beyond_limits = simulation.beyond_limits();
  return report;
}

}  // namespace paxledger::sim
