// A phase at the end of a run: all nodes get the newest program, and the cluster must raise its
// version.
#pragma once

#include "sim/phases/end_phase.hpp"

namespace paxledger::sim {

class Simulation::Upgrade : EndPhase {
 public:
  explicit Upgrade(Simulation& run) : EndPhase(run) {}

  void run();
  void upgrade_to(Version wanted);
};

}  // namespace paxledger::sim
