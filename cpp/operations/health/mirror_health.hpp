// The part of the verdict that is about the mirror of an etcd.
#pragma once

#include "operations/health/health.hpp"

namespace paxledger::health {

// Adds the lines and the problems of the mirror that this node reports, if its cluster is one.
void assess_mirror(const NodeReport& report, WallTime now, Health& health);

}  // namespace paxledger::health
