// The part of the verdict that concerns cluster versions.
#pragma once

#include "operations/local_cluster/health.hpp"

namespace paxledger::local_cluster {

// Sets the cluster version and its text, and adds each program that is too old to `attention`.
void assess_versions(const NodeReports& answers, Health& health);

}  // namespace paxledger::local_cluster
