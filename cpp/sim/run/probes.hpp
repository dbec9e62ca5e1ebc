// Reads that show whether every node serves. The phases at the end of a run wait for them.
//
// Invariants:
//  1. A round asks each running node once, and again only if its probe has failed or was forgotten.
//  2. serves() holds only if every node has answered a probe since the last restart().
#pragma once

#include <map>
#include <set>
#include <string>

#include "sim/world/world.hpp"

namespace paxledger::sim {

class Probes {
 public:
  static constexpr Duration kTimeout = std::chrono::milliseconds(1500);

  explicit Probes(World& world) : world_(world) {}

  // Begins a new round, in which all nodes must answer again.
  void restart() { probed_.clear(); }
  // Both ask only the nodes that this round has not asked.
  void send_reads() { send(false); }
  void send_proofs() { send(true); }
  // Returns whether the answer is that to a probe.
  [[nodiscard]] bool answered(const Answered& answered);
  // The node will not answer what it was asked.
  void forget(NodeId node);

  [[nodiscard]] bool are_open() const { return !open_.empty(); }
  // Whether the cluster serves: it has one leader, and all nodes are complete, are at one height,
  // and answer reads. Otherwise `why` says what is missing.
  [[nodiscard]] bool serves(std::string* why) const;

 private:
  void send(bool with_proof);

  World& world_;
  std::map<RequestKey, NodeId> open_;  // the probes without an answer
  std::set<NodeId> probed_;            // in this round, and without a failure
};

}  // namespace paxledger::sim
