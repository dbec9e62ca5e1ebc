// A phase at the end of a run: all nodes get the newest program, and the cluster must raise its
// version. In some runs it must then take a value that the first version refuses.
#pragma once

#include "sim/phases/end_phase.hpp"

namespace paxledger::sim {

class Simulation::Upgrade : EndPhase {
 public:
  explicit Upgrade(Simulation& run) : EndPhase(run) {}

  void run();

 private:
  void await_large_value();
};

}  // namespace paxledger::sim
