// A phase at the end of the runs that have a checkpoint. Every node gives a proof, and the files of
// a node verify. In some runs the state of one node is changed, and the node must rebuild it.
#pragma once

#include "sim/phases/end_phase.hpp"

namespace paxledger::sim {

class Simulation::CheckpointTrial : EndPhase {
 public:
  explicit CheckpointTrial(Simulation& run) : EndPhase(run) {}

  void run(bool changes_state);

 private:
  void await_checkpoint();
  void await_rebuild();
  void verify_files();
};

}  // namespace paxledger::sim
