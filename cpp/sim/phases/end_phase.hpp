// What the phases share that end a run in its own cluster. ScriptedCluster serves the phases that
// need a new one. An event that a phase schedules may outlive it, and must not refer to it.
#pragma once

#include "sim/run/simulation.hpp"

namespace paxledger::sim {

class Simulation::EndPhase {
 protected:
  explicit EndPhase(Simulation& run)
      : run_(run),
        world_(*run.world_),
        profile_(run.plan_.profile),
        prng_(run.timing_),
        probes_(*run.probes_) {}

  [[nodiscard]] NodeId draw_node() { return world_.nodes()[prng_.below(world_.nodes().size())]; }

  Simulation& run_;
  World& world_;
  const Profile& profile_;
  Prng& prng_;
  Probes& probes_;
};

}  // namespace paxledger::sim
