// A phase at the end of some runs: an old copy of the directory of one node is put back. The node
// must find out before it votes.
#pragma once

#include "sim/phases/end_phase.hpp"

namespace paxledger::sim {

class Simulation::DirectoryRestore : EndPhase {
 public:
  explicit DirectoryRestore(Simulation& run) : EndPhase(run) {}

  void run();

 private:
  void await_peer_log_position(NodeId seen);
};

}  // namespace paxledger::sim
