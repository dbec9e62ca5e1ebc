#include "operations/health/version_health.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

namespace paxledger::health {
namespace {

// A program that reports no versions has the first.
client::ReportedVersions versions_of(const client::NodeBasics& node) {
  const auto [program, allowed, cluster] = node.versions.value_or(client::ReportedVersions());
  return {std::max(program, 1U), std::max(allowed, 1U), std::max(cluster, 1U)};
}

bool is_at_stage(const NodeReports& answers, std::string_view stage) {
  return std::ranges::any_of(
      answers, [stage](const auto& each) { return each.second.topic_upgrade.stage == stage; });
}

// Precondition: the node allows less than its program knows.
std::string why_held_back(std::uint32_t node, const NodeReports& answers) {
  const auto answer = answers.find(node);
  if (answer == answers.end()) return fmt::format("node {} holds it back", node);
  const auto& [stage, clients] = answer->second.topic_upgrade;
  if (stage == "listening") return fmt::format("node {} has only just started", node);
  if (stage != "held") return fmt::format("node {} holds it back with cluster_version", node);
  return fmt::format("clients of 0.6.0 use topics at node {}{}", node,
                     clients.empty() ? "" : fmt::format(" ({})", fmt::join(clients, ", ")));
}

}  // namespace

void assess_versions(const NodeReports& answers, Health& health) {
  std::uint32_t& cluster = health.cluster_version;
  std::map<std::uint32_t, client::ReportedVersions> nodes;
  for (const auto& [node, answer] : answers) {
    for (const client::PeerView& seen : answer.peers) {
      if (seen.is_heard() && seen.versions) nodes[seen.node] = versions_of(seen);
    }
  }
  for (const auto& [node, answer] : answers) nodes[node] = versions_of(answer);
  std::uint32_t newest = 0;
  for (const auto& [node, versions] : nodes) {
    cluster = std::max(cluster, versions.cluster);
    newest = std::max(newest, versions.program);
  }
  std::vector<std::string> reasons;
  for (const auto& [node, versions] : nodes) {
    const std::uint32_t program = versions.program;
    if (program < cluster) {
      health.attention.push_back(
          {"old_version", node, "a program that is too old for the cluster"});
    }
    if (program < newest) {
      reasons.push_back(fmt::format("node {} runs an older program", node));
    } else if (versions.allowed < newest) {
      reasons.push_back(why_held_back(node, answers));
    }
  }
  health.version_text = fmt::format("Cluster version {}.", cluster);
  if (is_at_stage(answers, "converting"))
    health.version_text += " The topics are being converted, and their clients wait for that.";
  if (cluster == newest) return;
  if (reasons.empty()) reasons.emplace_back("it rises once all nodes are in touch");
  health.version_text =
      fmt::format("Cluster version {} of {}: {}.", cluster, newest, fmt::join(reasons, "; "));
  if (is_at_stage(answers, "held"))
    health.version_text += " Upgrade those clients, or insist with `paxledger upgrade --now`.";
}

}  // namespace paxledger::health
