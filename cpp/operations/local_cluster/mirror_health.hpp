// The part of the verdict that is about the mirror of an etcd.
#pragma once

#include "operations/local_cluster/health.hpp"

namespace paxledger::local_cluster {

// Adds the lines and the problems of the mirror that this node reports, if its cluster is one.
void assess_mirror(const NodeReport& report, WallTime now, Health& health);

}  // namespace paxledger::local_cluster
