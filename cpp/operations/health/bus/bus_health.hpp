// The part of the verdict that concerns the message bus.
#pragma once

#include "operations/health/bus/bus_report.hpp"
#include "operations/health/health.hpp"

namespace paxledger::health {

// Fills in `health.bus`, adds lines and problems, and writes the advice again. These problems have
// the node 0, and their texts name their subjects. Call it once for a result of assess().
void assess_bus(const BusReport& report, Health& health);

}  // namespace paxledger::health
