#include "tools/cli/cluster/injected_faults.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <set>
#include <utility>

#include "operations/local_cluster/local_cluster.hpp"

namespace paxledger::cli {
namespace {

using Directions = std::set<std::pair<std::uint32_t, std::uint32_t>>;
using LinksByEffect = std::map<std::string, Directions>;

void add_link(const local_cluster::LinkFaultSetting& fault, LinksByEffect& links) {
  if (!fault.is_clear()) links[fault.text()].emplace(fault.from.value(), fault.to.value());
}

void add_reported_links(NodeId node, const Json& answer, LinksByEffect& links) {
  if (!answer.is_object()) return;
  for (const Json& each : answer.value("faults", Json::array())) {
    const NodeId peer(get_or(each, "peer", std::uint32_t{0}));
    add_link({node, peer, get_or(each, "block", false), get_or(each, "drop", 0.0),
              get_or(each, "delay_ms", 0.0), get_or(each, "jitter_ms", 0.0),
              get_or(each, "duplicate", 0.0), get_or(each, "reorder", 0.0),
              get_or(each, "drop_large", 0.0), get_or(each, "above_bytes", std::uint64_t{0})},
             links);
    add_link({peer, node, get_or(each, "block_incoming", false)}, links);
  }
}

std::string directions_text(const Directions& directions, std::size_t nodes) {
  if (directions.size() == nodes * (nodes - 1)) return "all links";
  std::vector<std::string> links;
  for (const auto& [from, to] : directions) {
    const bool is_mutual = directions.contains({to, from});
    if (!is_mutual || from < to)
      links.push_back(fmt::format("{}{}{}", from, is_mutual ? "↔" : "→", to));
  }
  return fmt::format("{}", fmt::join(links, ", "));
}

// A record that cannot be read must not keep `status` from showing the nodes.
local_cluster::FaultRecord recorded_faults(const Connection& connection) {
  if (!connection.configuration) return {};
  const auto record = local_cluster::LocalCluster(*connection.configuration, {}).faults();
  return record ? *record : local_cluster::FaultRecord{};
}

}  // namespace

std::vector<std::string> injected_faults(Connection& connection,
                                         const std::vector<NodeReport>& nodes) {
  const local_cluster::FaultRecord record = recorded_faults(connection);
  std::vector<std::string> phrases;
  std::vector<std::size_t> reachable;
  std::size_t cluster_size = nodes.size();
  LinksByEffect links;
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    const NodeReport& node = nodes[endpoint];
    cluster_size = std::max(cluster_size, node.peers.size() + 1);
    if (node.is_reachable) {
      reachable.push_back(endpoint);
      continue;
    }
    if (node.process == "paused") phrases.push_back(fmt::format("node {} paused", node.node));
    if (record.killed.contains(NodeId(node.node)))
      phrases.push_back(fmt::format("node {} killed", node.node));
    for (const auto& fault : record.links) {
      if (fault.from == NodeId(node.node)) add_link(fault, links);
    }
  }
  const auto answers = connection.ask("faults", reachable);
  for (std::size_t i = 0; i < reachable.size(); ++i) {
    if (!answers[i].ok()) continue;
    add_reported_links(NodeId(nodes[reachable[i]].node), parse(answers[i].value.view()), links);
  }
  for (const auto& [effect, directions] : links)
    phrases.push_back(fmt::format("{} on {}", effect, directions_text(directions, cluster_size)));
  return phrases;
}

}  // namespace paxledger::cli
