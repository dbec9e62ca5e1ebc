#include "core/engine/catch_up/history_votes.hpp"

#include <algorithm>

namespace paxledger::engine {

void HistoryVotes::set_nodes(const std::vector<NodeId>& nodes) {
  nodes_ = nodes.size();
  for (auto* reports : {&equal_, &differing_}) {
    std::erase_if(*reports, [&](const auto& entry) {
      return std::find(nodes.begin(), nodes.end(), entry.first) == nodes.end();
    });
  }
}

void HistoryVotes::on_copied(Height height) {
  if (!copies_) copies_ = Copies{Height(height.value() - 1), height};
  copies_->newest = height;
}

bool HistoryVotes::compare(NodeId peer, const paxos::Heartbeat& report, std::optional<Digest> own) {
  if (own && *own != report.head.hash) {
    return contradict(peer, report.head.height, report.confirmed);
  }
  if (const auto known = differing_.find(peer); known != differing_.end()) {
    // A peer that lost its newest blocks in a crash may still have the right history.
    const bool is_lower = report.head.height < known->second.at;
    const bool ends = is_lower ? report.repairing : own.has_value();
    if (!ends) return false;
    differing_.erase(known);
  }
  if (own) equal_[peer] = {report.head.height, report.confirmed};
  confirm_copies();
  return false;
}

bool HistoryVotes::contradict(NodeId peer, Height at, Height confirmed) {
  equal_.erase(peer);
  const auto [entry, is_new] = differing_.try_emplace(peer, Report{at, confirmed});
  entry->second = {std::min(at, entry->second.at), confirmed};
  return is_new;
}

void HistoryVotes::confirm_copies() {
  if (!copies_) return;
  std::size_t without_others = 1;  // nodes that cannot have other blocks at these heights
  std::size_t confirming = 0;
  for (const auto& [peer, report] : equal_) {
    if (report.at < copies_->newest) continue;
    ++without_others;
    if (report.confirmed >= copies_->newest) ++confirming;
  }
  for (const auto& [peer, report] : differing_) {
    if (report.at <= copies_->below) ++without_others;
  }
  if (confirming >= quorum() || without_others == nodes_) copies_.reset();
}

std::optional<Height> HistoryVotes::first_conflict() const {
  std::optional<Height> lowest;
  for (const auto& [peer, report] : differing_) {
    lowest = lowest ? std::min(*lowest, report.at) : report.at;
  }
  return lowest;
}

bool HistoryVotes::is_outvoted() const {
  const auto against = std::count_if(differing_.begin(), differing_.end(), [](const auto& entry) {
    return entry.second.confirmed >= entry.second.at;
  });
  return static_cast<std::size_t>(against) >= quorum();
}

bool HistoryVotes::is_disputed(Height own) const {
  const auto conflict = first_conflict();
  if (!conflict) return false;
  // Below the conflict both histories are equal, so only peers that have reached it can vote.
  const auto others = std::count_if(equal_.begin(), equal_.end(), [&](const auto& entry) {
    return std::min(entry.second.at, entry.second.confirmed) >= *conflict;
  });
  const std::size_t self = confirmed(own) >= *conflict ? 1 : 0;
  return static_cast<std::size_t>(others) + self < quorum();
}

// Peers may have different histories above this node's own blocks, which then fit both versions. In
// that case it applies only blocks that a majority of all nodes confirms. Otherwise it could copy a
// forged history and help to outvote the honest node.
bool HistoryVotes::may_apply(NodeId from, const std::vector<ledger::Block>& run,
                             const paxos::Blocks& message, const Step& step) {
  const paxos::Head& newest = message.head;
  const std::uint64_t first = step.applied.height().value() + 1;
  // Whether a peer has, or may have, other blocks than these.
  bool contradicted = message.disputed && !first_conflict();
  std::size_t confirming = 0;  // peers that confirm these blocks
  for (const auto& [node, peer] : step.election.peers()) {
    const auto& head = peer.last.head;
    if (!step.election.hears(node, step.now) || contradicts(node)) continue;
    contradicted = contradicted || fits_both_versions(peer.last) ||
                   (head.height == newest.height && head.hash != newest.hash);
    const bool is_within = head.height.value() >= first && head.height.value() - first < run.size();
    const bool is_same = is_within && run[head.height.value() - first].hash == head.hash;
    if (node == from || is_same) {
      if (peer.last.confirmed == head.height) ++confirming;
    } else if (is_within) {
      contradicted = true;
    }
  }
  if (!contradicted || confirming >= quorum()) return true;
  if (std::exchange(refused_at_, Height(first)) != Height(first)) {
    step.notice(Notice::Level::error, "refused blocks from " + node_name(from) +
                                          ": its history is in doubt, and no majority confirms it");
  }
  return false;
}

void HistoryVotes::hash_into(StateHasher& hasher) const {
  const auto& [nodes, equal, differing, copies, reached, refused_at] = *this;
  hasher.add(nodes, reached, refused_at, equal, differing, copies.has_value());
  if (copies) hasher.add(copies->below, copies->newest);
}

}  // namespace paxledger::engine
