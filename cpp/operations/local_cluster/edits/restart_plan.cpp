#include "operations/local_cluster/edits/restart_plan.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "operations/health/health.hpp"
#include "operations/health/reserve.hpp"

namespace paxledger::local_cluster {

std::vector<NodeId> unhealthy_voters(const std::vector<NodeId>& nodes,
                                     const std::vector<health::NodeReport>& reports) {
  const health::Health health = health::assess(reports);
  std::vector<NodeId> unhealthy;
  for (const NodeId node : nodes) {
    if (std::ranges::count(health.voters, node.value()) == 0) continue;
    const auto report = std::ranges::find(reports, node.value(), &health::NodeReport::node);
    const bool has_detour = report != reports.end() && report->detour != 0;
    if (has_detour || std::ranges::count(health.working, node.value()) == 0) {
      unhealthy.push_back(node);
    }
  }
  return unhealthy;
}

std::optional<std::string> restart_warning(const std::vector<NodeId>& nodes,
                                           const std::vector<health::NodeReport>& reports) {
  const health::Health health = health::assess(reports);
  health::NodeReports answers;
  for (const health::NodeReport& report : reports) {
    if (report.is_reachable) answers[report.node] = report;
  }
  std::vector<std::uint32_t> needed;
  for (const NodeId node : nodes) {
    std::vector<std::uint32_t> others = health.working;
    if (std::erase(others, node.value()) == 0) continue;
    if (!health::can_elect(others, health.voters.size() / 2 + 1, answers))
      needed.push_back(node.value());
  }
  if (needed.empty()) return std::nullopt;
  return fmt::format(
      "writes stop while node {} restarts, because the other voters form no healthy majority.{}",
      fmt::join(needed, " or "), health.attention.empty() ? "" : " " + health.advice);
}

}  // namespace paxledger::local_cluster
