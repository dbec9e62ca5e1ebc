#include "operations/health/reserve.hpp"

#include <algorithm>

namespace paxledger::health {
namespace {

// No cluster has more voters. The limit bounds the work for a report that claims otherwise.
constexpr std::size_t kCountedVotersMax = 9;

bool reports_broken_link(std::uint32_t node, std::uint32_t other, const NodeReports& reports) {
  const auto report = reports.find(node);
  if (report == reports.end()) return false;
  return std::ranges::any_of(report->second.peers, [other](const client::PeerView& peer) {
    return peer.node == other && (peer.heard == false || peer.has_lossy_link());
  });
}

}  // namespace

bool can_elect(const std::vector<std::uint32_t>& voters, std::size_t quorum,
               const NodeReports& reports) {
  return std::ranges::any_of(voters, [&](std::uint32_t candidate) {
    const auto votes = std::ranges::count_if(voters, [&](std::uint32_t voter) {
      return !reports_broken_link(candidate, voter, reports) &&
             !reports_broken_link(voter, candidate, reports);
    });
    return static_cast<std::size_t>(votes) >= quorum;
  });
}

std::size_t count_reserve(std::vector<std::uint32_t> voters, std::size_t quorum,
                          const NodeReports& reports) {
  voters.resize(std::min(voters.size(), kCountedVotersMax));
  std::size_t fewest_fatal = voters.size();
  // Each bit of `failed` stands for a voter.
  for (std::uint32_t failed = 0; failed < (1U << voters.size()); ++failed) {
    std::vector<std::uint32_t> left;
    for (std::size_t i = 0; i < voters.size(); ++i) {
      if ((failed & (1U << i)) == 0) left.push_back(voters[i]);
    }
    const std::size_t failures = voters.size() - left.size();
    if (failures < fewest_fatal && !can_elect(left, quorum, reports)) fewest_fatal = failures;
  }
  return fewest_fatal == 0 ? 0 : fewest_fatal - 1;
}

}  // namespace paxledger::health
