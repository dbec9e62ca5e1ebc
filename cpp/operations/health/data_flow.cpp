#include "operations/health/data_flow.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <vector>

namespace paxledger::health {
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

// For each node, the other ends of its lossy links.
using LossyEnds = std::map<std::uint32_t, std::set<std::uint32_t>>;

// Names the links whose two ends both have `count` lossy links.
std::string tied_links_text(const LossyEnds& ends_of, std::size_t count) {
  std::vector<std::string> links;
  for (const auto& [node, ends] : ends_of) {
    for (const std::uint32_t end : ends) {
      const bool is_tied = ends.size() == count && ends_of.at(end).size() == count;
      if (is_tied && node < end) links.push_back(fmt::format("{} and {}", node, end));
    }
  }
  return fmt::format("only large packets are lost between nodes {}, check the MTU",
                     fmt::join(links, ", "));
}

}  // namespace

bool loses_data_to(const client::NodeStatus& sender, std::uint32_t receiver) {
  const auto peer = std::ranges::find(sender.peers, receiver, &client::PeerView::node);
  return peer != sender.peers.end() && peer->loses_data();
}

std::vector<std::pair<std::uint32_t, std::string>> lossy_links(const NodeReports& reports) {
  LossyEnds ends_of;
  for (const auto& [node, report] : reports) {
    for (const client::PeerView& peer : report.peers) {
      if (!peer.has_lossy_link()) continue;
      ends_of[node].insert(peer.node);
      ends_of[peer.node].insert(node);
    }
  }
  const auto count_of = [&ends_of](std::uint32_t node) { return ends_of.at(node).size(); };
  std::vector<std::pair<std::uint32_t, std::string>> texts;
  for (const auto& [node, ends] : ends_of) {
    std::vector<std::uint32_t> lesser_ends;
    bool has_tie = false;
    for (const std::uint32_t end : ends) {
      if (count_of(end) < ends.size()) lesser_ends.push_back(end);
      has_tie = has_tie || count_of(end) == ends.size();
    }
    if (!lesser_ends.empty()) {
      texts.emplace_back(
          node, fmt::format("only large packets are lost to or from node{} {}, check the MTU",
                            lesser_ends.size() == 1 ? "" : "s", fmt::join(lesser_ends, ", ")));
    }
    if (has_tie) texts.emplace_back(node, tied_links_text(ends_of, ends.size()));
  }
  std::ranges::stable_sort(texts, std::greater(),
                           [&](const auto& text) { return count_of(text.first); });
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

}  // namespace paxledger::health
