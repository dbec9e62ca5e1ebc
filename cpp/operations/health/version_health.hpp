// The part of the verdict that concerns cluster versions.
#pragma once

#include "operations/health/health.hpp"

namespace paxledger::health {

// Sets the cluster version and its text, and adds each program that is too old to `attention`.
void assess_versions(const NodeReports& answers, Health& health);

}  // namespace paxledger::health
