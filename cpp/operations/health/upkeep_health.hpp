// The part of the verdict that is about files: copies of the history, holes, scrubs and backups.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operations/health/health.hpp"
#include "operations/health/node_report.hpp"

namespace paxledger::health {

// Returns a text such as "3 min ago" for a time of a report.
[[nodiscard]] std::string age_text(const std::string& time, WallTime now);

// Returns the holes, wrong peers and failed chores that one node reports.
[[nodiscard]] std::vector<Health::Problem> upkeep_problems(std::uint32_t node,
                                                           const NodeReport& report);

// Sums up the reports of the nodes that answered.
[[nodiscard]] Health::Upkeep summarize_upkeep(const NodeReports& reports, WallTime now);

// Returns a sentence if a voter other than `except` has yet to copy kept messages. Until then, no
// further node should leave.
[[nodiscard]] std::optional<std::string> missing_messages_warning(
    const std::vector<NodeReport>& reports, const std::vector<std::uint32_t>& except = {});

// Returns a sentence if a part of the history would, or might, leave the cluster with `node`.
[[nodiscard]] std::optional<std::string> last_copy_warning(const NodeReports& reports,
                                                           std::uint32_t node);

}  // namespace paxledger::health
