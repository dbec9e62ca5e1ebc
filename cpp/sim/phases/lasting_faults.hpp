// A phase in which one majority is healthy, and the faults of all other nodes stay for good.
//
// Healing everything hides a cluster that waits for a fault to end. Here only a bare majority is
// healed. The other nodes keep the faults that they have, and get more, some of them while requests
// are on their way. TimedRequests sends these requests and judges them.
#pragma once

#include <vector>

#include "sim/run/simulation.hpp"

namespace paxledger::sim {

class Simulation::LastingFaults {
 public:
  // Precondition: the run has timed requests.
  explicit LastingFaults(Simulation& run);

  // Does nothing if too few voters have kept their disks. Requests are sent for `length` after the
  // last fault. The faults stay until the caller heals them.
  void run(Duration length);

 private:
  // Heals nodes until a majority of them could serve. Returns whether it has found one.
  bool choose_majority();
  void connect_majority();
  void disturb(NodeId node);
  void disturb_links(NodeId node);
  // Returns a cut, or a fault with an effect; both without links.
  [[nodiscard]] Fault draw_link_fault();
  void pass(std::int64_t timeouts);

  Simulation& run_;
  World& world_;
  Prng prng_;
  std::vector<NodeId> majority_;
  std::vector<NodeId> others_;
};

}  // namespace paxledger::sim
