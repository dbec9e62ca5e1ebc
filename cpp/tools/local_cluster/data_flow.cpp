#include "tools/local_cluster/data_flow.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <tuple>
#include <vector>

namespace paxledger::local_cluster {
namespace {

// A proposal can make progress on a slow link, and still outlast the default timeout of clients.
constexpr std::uint64_t kProposalMillisecondsMax = 5000;

// Returns an empty text for a voter that is not known to hold writes up.
std::string holdup_text(const client::PeerView& voter) {
  const auto of_voter = [&voter](const char* what) {
    return fmt::format("{} node {}", what, voter.node);
  };
  if (!voter.is_heard()) return of_voter("the silent");
  if (voter.loses_data()) return of_voter("the lossy link to");
  if (voter.has_full_disk()) return of_voter("the full disk of");
  if (voter.holdup == "slow_link") return of_voter("the slow link to");
  if (voter.holdup == "slow_disk") return of_voter("the slow disk of");
  return {};
}

}  // namespace

bool loses_data_to(const client::NodeStatus& sender, std::uint32_t receiver) {
  const auto peer = std::ranges::find(sender.peers, receiver, &client::PeerView::node);
  return peer != sender.peers.end() && peer->loses_data();
}

std::map<std::uint32_t, std::string> lossy_links(const NodeReports& reports, std::uint32_t leader) {
  std::map<std::uint32_t, std::set<std::uint32_t>> other_ends;
  std::map<std::uint32_t, std::uint64_t> heights;
  for (const auto& [node, report] : reports) {
    for (const client::PeerView& peer : report.peers) {
      if (!peer.has_lossy_link()) continue;
      other_ends[node].insert(peer.node);
      other_ends[peer.node].insert(node);
      heights[node] = report.height;
      heights.try_emplace(peer.node, peer.height);
    }
  }
  const auto suspicion = [&](std::uint32_t node) {
    const std::uint64_t lag = UINT64_MAX - heights.at(node);
    return std::tuple(other_ends.at(node).size(), node != leader, lag, node);
  };
  std::map<std::uint32_t, std::string> texts;
  for (const auto& [node, all_ends] : other_ends) {
    std::set<std::uint32_t> ends = all_ends;
    std::erase_if(ends,
                  [&, own = suspicion(node)](std::uint32_t end) { return suspicion(end) > own; });
    if (ends.empty()) continue;
    texts[node] = fmt::format("only large packets are lost to or from node{} {}, check the MTU",
                              ends.size() == 1 ? "" : "s", fmt::join(ends, ", "));
  }
  return texts;
}

std::optional<std::string> why_writes_wait(const client::NodeStatus& leader) {
  if (!leader.writes_stalled && leader.oldest_proposal_ms < kProposalMillisecondsMax) {
    return std::nullopt;
  }
  std::vector<std::string> causes;
  if (leader.disk_stalled || leader.disk_slow) {
    causes.push_back(fmt::format("the slow disk of node {}", leader.node));
  }
  for (const client::PeerView& peer : leader.peers) {
    std::string text = leader.has_voter(peer.node) ? holdup_text(peer) : "";
    if (!text.empty()) causes.push_back(std::move(text));
  }
  if (causes.empty()) causes.emplace_back("a majority");
  return fmt::format("the oldest write has waited {} s for {}", leader.oldest_proposal_ms / 1000,
                     fmt::join(causes, " and "));
}

std::optional<std::string> restart_warning(const client::NodeStatus& node) {
  if (node.role != "leader") return std::nullopt;
  std::vector<std::uint32_t> starved;
  std::size_t other_healthy = 0;
  for (const client::PeerView& peer : node.peers) {
    if (!node.has_voter(peer.node) || !peer.is_heard()) continue;
    if (peer.loses_data()) starved.push_back(peer.node);
    other_healthy += peer.loses_data() ? 0 : 1;
  }
  if (starved.empty() || other_healthy > node.voters.size() / 2) return std::nullopt;
  return fmt::format(
      "the leader's large packets do not reach node {}, so writes stop while another node "
      "restarts; check the MTU",
      fmt::join(starved, " or "));
}

}  // namespace paxledger::local_cluster
