#include "tools/cli/cluster/await_voters.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "operations/health/data_flow.hpp"
#include "operations/health/health.hpp"
#include "tools/cli/cluster/status_command.hpp"

namespace paxledger::cli {
namespace {

bool hears_vote_of(const NodeReport& node, std::uint32_t voter) {
  const auto peer = std::ranges::find(node.peers, voter, &client::PeerView::node);
  return peer != node.peers.end() && peer->is_heard() && !peer->non_voting;
}

// Returns an empty text if the cluster can count on this voter.
std::string why_no_vote(std::uint32_t voter, const std::vector<NodeReport>& nodes) {
  const auto own = std::ranges::find(nodes, voter, &NodeReport::node);
  if (own != nodes.end()) {
    if (!own->is_reachable) return own->is_stopped() ? "stopped" : own->error;
    if (!own->is_ready()) return "not ready, " + own->not_ready_reason;
    if (own->non_voting) return "does not vote yet";
    if (own->has_full_disk()) return "disk full";
    if (own->disk_stalled) return "disk stalled";
    if (const auto wait = health::why_writes_wait(*own)) return *wait;
  }
  for (const NodeReport& other : nodes) {
    if (health::loses_data_to(other, voter)) {
      return fmt::format("the large packets of node {} do not reach it", other.node);
    }
    if (!other.is_ready() || other.node == voter || hears_vote_of(other, voter)) continue;
    return fmt::format("node {} does not hear it vote", other.node);
  }
  return {};
}

std::vector<std::string> missing_votes(const std::vector<NodeReport>& nodes) {
  const health::Health health = health::assess(nodes);
  std::vector<std::string> missing;
  for (const std::uint32_t voter : health.voters) {
    const std::string reason = why_no_vote(voter, nodes);
    if (!reason.empty()) missing.push_back(fmt::format("node {}: {}", voter, reason));
  }
  // A cluster whose data is at its limit takes no writes, and a restart is how the limit rises.
  if (std::ranges::none_of(nodes, &NodeReport::is_ready)) missing.emplace_back("no node is ready");
  return missing;
}

}  // namespace

Result<void> await_voters(Connection& connection, Duration timeout) {
  constexpr std::chrono::milliseconds kPause{200};
  constexpr Duration kAnswerTimeout = std::chrono::seconds(5);  // A machine that boots is busy.
  connection.status_timeout =
      std::max(connection.status_timeout, std::min(timeout, kAnswerTimeout));
  const auto until = std::chrono::steady_clock::now() + timeout;
  for (;; std::this_thread::sleep_for(kPause)) {
    const std::vector<std::string> missing = missing_votes(node_status(connection));
    if (missing.empty()) return {};
    if (std::chrono::steady_clock::now() < until) continue;
    return Error{ErrorCode::no_quorum, fmt::format("waited {:g} s for every voter to vote; {}",
                                                   std::chrono::duration<double>(timeout).count(),
                                                   fmt::join(missing, "; "))};
  }
}

}  // namespace paxledger::cli
