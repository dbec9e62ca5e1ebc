// Tells a cluster from a later one at the same addresses (docs/decisions/0053).
#pragma once

#include <memory>
#include <string>

#include "base/ids.hpp"
#include "core/kv/commands/origin.hpp"

namespace paxledger::client {

// What one connection has shown of its cluster. Only the I/O thread looks into it.
struct KnownCluster {
  ClusterId id;          // of its name, which a restore changes; 0 before the first reply
  std::string instance;  // the value of kv::kIdBaseKey, which a wipe changes too; empty if unknown
};

// Shared by requests that build on each other. The first one that succeeds sets the cluster, and
// later ones go only to nodes of that cluster. If they find only others, they end with `pruned`.
struct ClusterTie {
  std::shared_ptr<const KnownCluster> cluster;
};

}  // namespace paxledger::client
