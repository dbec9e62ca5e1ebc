// The default of `limits.message_bytes` (docs/decisions/0159).
#pragma once

#include <cstdint>

#include "base/ids.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::node {

// A file system, as the nodes that store their data on it see it.
struct SharedDisk {
  // Measures the disk of this node. It reads the size of each file of those nodes.
  [[nodiscard]] static SharedDisk measure(const config::Configuration& configuration, NodeId self);

  std::uint64_t capacity_bytes = 0;
  // The free space, and what their directories take. So it does not shrink as these nodes write.
  std::uint64_t usable_bytes = 0;
  std::uint64_t nodes = 1;
};

// Returns the budget for messages that a node has on this disk.
[[nodiscard]] std::uint64_t message_budget(const config::Configuration& configuration,
                                           const SharedDisk& disk);

}  // namespace paxledger::node
