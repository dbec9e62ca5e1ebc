// The part of the verdict that concerns the message bus.
#pragma once

#include "operations/local_cluster/bus/bus_report.hpp"
#include "operations/local_cluster/health.hpp"

namespace paxledger::local_cluster {

// Fills in `health.bus`, adds lines and problems, and writes the advice again. These problems have
// the node 0, and their texts name their subjects. Call it once for a result of assess().
void assess_bus(const BusReport& report, Health& health);

}  // namespace paxledger::local_cluster
