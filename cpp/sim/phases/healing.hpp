// A phase at the end of a run: all holes heal, and each node has the history that it should keep,
// and all kept messages. Then some runs prune, and no pruned value may be left.
#pragma once

#include <functional>
#include <string>

#include "sim/phases/end_phase.hpp"

namespace paxledger::sim {

class Simulation::Healing : EndPhase {
 public:
  explicit Healing(Simulation& run) : EndPhase(run) {}

  void run();
  // Prunes the history below `first`, and waits until every node has carried that out.
  void await_prune(Height first);

 private:
  void await_nodes(const std::string& rule, const std::function<std::string(NodeId)>& lack);
  // Returns what the node lacks of the history that it should keep; empty if nothing.
  [[nodiscard]] std::string lack_of(NodeId node);
  [[nodiscard]] std::string lack_of_messages(NodeId node);
};

}  // namespace paxledger::sim
