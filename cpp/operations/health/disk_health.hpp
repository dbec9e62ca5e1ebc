// The part of the verdict that is about the free space on the disks.
#pragma once

#include <optional>
#include <string>

#include "operations/health/node_report.hpp"

namespace paxledger::health {

// Returns a warning if the node's disk is near its reserve, or reaches it within a week.
[[nodiscard]] std::optional<std::string> disk_warning(const NodeReport& report);

// Describes a disk that is at its reserve. The report is empty if only the node's peers answer.
[[nodiscard]] std::string describe_disk_at_reserve(const NodeReport& report);

}  // namespace paxledger::health
