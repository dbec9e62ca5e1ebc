// A phase at the end of some runs: when the cluster is at rest, the blocks of one node are
// rewritten. The node must find out, must not serve reads once it has seen that another node's
// history differs, and must hold the true history in the end.
#pragma once

#include "sim/phases/end_phase.hpp"

namespace paxledger::sim {

class Simulation::Forgery : EndPhase {
 public:
  explicit Forgery(Simulation& run) : EndPhase(run) {}

  void run();

 private:
  void leave_one_behind();
  void await_exposure();
  void crash_honest_node(Duration within);
  static void read_often(Simulation& run, NodeId forged);
  [[nodiscard]] bool is_outvoted(Height height) const;

  NodeId forged_ = kNobody;
  NodeId behind_ = kNobody;  // a node that is down while the blocks are rewritten
};

}  // namespace paxledger::sim
