// A phase at the end of some runs: a large value crosses slow links, and nothing else goes wrong.
// The leader must stay, and the value must not be sent to a node while it is on its way there.
#pragma once

#include "sim/phases/end_phase.hpp"

namespace paxledger::sim {

class Simulation::SlowLinks : EndPhase {
 public:
  explicit SlowLinks(Simulation& run) : EndPhase(run) {}

  void run();

 private:
  void slow_down_links();
  static void check_not_resent(Simulation& run, const InFlight& flight);
};

}  // namespace paxledger::sim
