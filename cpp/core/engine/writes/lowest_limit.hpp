// A limit that each node sets for itself, and that binds the whole cluster.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.hpp"
#include "base/state_hasher.hpp"

namespace paxledger::engine {

struct NodeLimit {
  NodeId node;
  std::uint64_t bytes = 0;  // 0: none
};

// Every node must apply what is chosen, so the lowest limit among the voters counts. Heartbeats
// carry them. The limit of a voter that is down still counts: it must be able to return.
class LowestLimit {
 public:
  // 0: this node has no limit.
  LowestLimit(NodeId self, std::uint64_t own_bytes) : own_{self, own_bytes} {}

  // Returns the lowest limit among this node and these voters.
  [[nodiscard]] NodeLimit lowest(const std::vector<NodeId>& voters) const {
    NodeLimit limit = own_;
    for (const auto& [node, bytes] : peers_) {
      const bool is_lower = limit.bytes == 0 || bytes < limit.bytes;
      if (is_lower && std::ranges::find(voters, node) != voters.end()) limit = {node, bytes};
    }
    return limit;
  }

  void hear(NodeId from, std::uint64_t bytes) {
    if (bytes != 0) peers_[from] = bytes;
  }

  void hash_into(StateHasher& hasher) const { hasher.add(own_.bytes, peers_); }

 private:
  NodeLimit own_;
  std::map<NodeId, std::uint64_t> peers_;
};

}  // namespace paxledger::engine
