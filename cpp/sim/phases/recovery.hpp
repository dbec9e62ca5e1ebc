// The phase that every run has: all faults are healed. The cluster must then serve within ten
// election timeouts, and all clients must finish.
#pragma once

#include "sim/phases/end_phase.hpp"

namespace paxledger::sim {

class Simulation::Recovery : EndPhase {
 public:
  explicit Recovery(Simulation& run) : EndPhase(run) {}

  void run();

 private:
  void await_service();
  void await_clients();
};

}  // namespace paxledger::sim
