// What a program learns by asking one node for its status, also if the node does not answer.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/transport/node_status.hpp"

namespace paxledger::health {

// Without an answer, the status has its defaults, but `node` is set if the caller knows the id.
struct NodeReport : client::NodeStatus {
  bool is_reachable = false;
  std::string answer;               // the JSON as the node sent it, if the caller prints it
  std::string error;                // why there is no answer
  bool answers_only_small = false;  // The status is lost on the way, but a smaller answer is not.
  // The names of two ProcessStates; empty unless the process belongs on this machine.
  std::string process;
  std::string etcd_front;
  bool is_front_locked = false;  // The front runs, but serves nobody.
  bool is_joining = false;       // The node is new in cluster.yaml, and is to get a vote.

  // Tells whether nothing runs there, not even as a service.
  [[nodiscard]] bool is_stopped() const { return !is_reachable && process == "stopped"; }
};

// The keys are the ids of the nodes.
using NodeReports = std::map<std::uint32_t, NodeReport>;

// Tells whether a voter has a full disk, and too few others that run have room.
[[nodiscard]] bool full_disks_stop_writes(const std::vector<NodeReport>& nodes);

}  // namespace paxledger::health
