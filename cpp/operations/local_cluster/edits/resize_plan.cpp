#include "operations/local_cluster/edits/resize_plan.hpp"

#include <algorithm>

#include "operations/health/advice.hpp"
#include "operations/health/health.hpp"
#include "operations/health/upkeep_health.hpp"

namespace paxledger::local_cluster {
namespace {

bool has_all_history(const health::NodeReport& report) {
  return std::ranges::none_of(report.holes, [](const client::NodeStatus::Hole& hole) {
    return hole.state == "filling" || hole.state == "waiting";
  });
}

}  // namespace

std::vector<NodeId> unaware_nodes(const std::vector<NodeId>& joining,
                                  const std::vector<health::NodeReport>& reports) {
  std::vector<NodeId> unaware;
  for (const health::NodeReport& report : reports) {
    const auto is_known = [&](NodeId node) {
      return node.value() == report.node ||
             std::ranges::count(report.peers, node.value(), &client::PeerView::node) > 0;
    };
    if (report.is_stopped() || std::ranges::all_of(joining, is_known)) continue;
    unaware.emplace_back(report.node);
  }
  return unaware;
}

std::string why_needed(const std::vector<NodeId>& leaving,
                       const std::vector<health::NodeReport>& reports) {
  const health::Health health = health::assess(reports);
  if (health.voters.empty()) return "no node answers";
  std::vector<std::uint32_t> staying = health.voters;
  std::vector<std::uint32_t> going;
  for (const NodeId node : leaving) {
    std::erase(staying, node.value());
    going.push_back(node.value());
  }
  if (staying.empty()) return "no node of the file votes; see `paxledger member add`";
  std::vector<std::uint32_t> unfit = staying;
  for (const std::uint32_t node : health.working) std::erase(unfit, node);
  if (!unfit.empty())
    return "the voters that stay must be healthy, unlike " + health::node_list(unfit);
  if (const auto warning = health::missing_messages_warning(reports, going)) return *warning;
  const bool is_history_kept = std::ranges::any_of(reports, [&](const health::NodeReport& report) {
    return report.is_reachable && std::ranges::count(staying, report.node) > 0 &&
           has_all_history(report);
  });
  return is_history_kept ? "" : "the voters that stay still lack parts of the history";
}

}  // namespace paxledger::local_cluster
