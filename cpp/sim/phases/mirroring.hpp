// A last phase of some runs: a new cluster mirrors the history of the old one through crashes, as
// it would that of an etcd, and is promoted. Its keys must be those of the old one at each step.
#pragma once

#include <set>

#include "sim/phases/scripted_cluster.hpp"

namespace paxledger::sim {

class Simulation::Mirroring : ScriptedCluster {
 public:
  explicit Mirroring(Simulation& old) : ScriptedCluster(old, "mirror"), old_(old) {}

  void run();
  // Returns the kinds of commands that were sent.
  [[nodiscard]] const std::set<kv::CommandKind>& commands() const { return commands_; }

 private:
  void send(const kv::Operation& operation, ErrorCode code);
  void read(Revision revision, ErrorCode code);

  Simulation& old_;
  std::set<kv::CommandKind> commands_;
};

}  // namespace paxledger::sim
