#include "core/engine/membership/version_gate.hpp"

#include <algorithm>

namespace paxledger::engine {

VersionGate::VersionGate(const Settings& settings, Version directory, Instant now)
    : self_(settings.self),
      program_(settings.program_version),
      allowed_(std::min(settings.program_version, settings.allowed_version)),
      directory_(directory),
      requested_(directory),
      all_expected_at_(now + settings.peers_max_wait()) {}

void VersionGate::hear(paxos::Member from, const paxos::Versions& versions) {
  peers_[from.node] = {from.incarnation, versions};
}

Version VersionGate::highest_cluster() const {
  Version highest = kFirstVersion;
  for (const auto& [node, peer] : peers_) highest = std::max(highest, peer.versions.cluster);
  return highest;
}

std::optional<Version> VersionGate::raise_directory(Version cluster,
                                                    const paxos::Election& election, Instant now) {
  if (requested_ >= program_) return std::nullopt;
  Version by_all = allowed();
  for (const auto& [node, heard] : election.peers()) {
    // A node that is down may come back with its old program.
    const bool is_up = election.hears(node, now) && !election.is_closed(node);
    const auto peer = peers_.find(node);
    const bool is_known = is_up && peer != peers_.end();
    by_all = std::min(by_all, is_known ? peer->second.versions.allowed : kFirstVersion);
  }
  const Version wanted = std::min(program_, std::max({by_all, cluster, highest_cluster()}));
  if (wanted <= requested_) return std::nullopt;
  return requested_ = wanted;
}

void VersionGate::on_directory_raised(Version version) {
  directory_ = std::max(directory_, version);
}

bool VersionGate::may_store_snapshot(const paxos::Heartbeat& sender, Height height) const {
  // A heartbeat from before the snapshot says nothing about its version.
  const bool is_covered = sender.snapshot >= height && sender.versions.cluster <= directory_;
  return is_covered || directory_ >= program_;
}

Version VersionGate::directory_of(paxos::Member member) const {
  if (member.node == self_) return directory_;
  const auto peer = peers_.find(member.node);
  const bool is_known = peer != peers_.end() && peer->second.incarnation == member.incarnation;
  return is_known ? peer->second.versions.directory : kFirstVersion;
}

Version VersionGate::of_new_cluster() const {
  Version lowest = allowed();
  for (const auto& [node, peer] : peers_) lowest = std::min(lowest, peer.versions.allowed);
  return std::max(lowest, kVersionMin);
}

Version VersionGate::agreed(const paxos::Membership& membership,
                            const paxos::Election& election) const {
  Version lowest = std::min(allowed(), directory_);
  for (const auto& [node, heard] : election.peers()) {
    const auto peer = peers_.find(node);
    if (peer == peers_.end()) return kFirstVersion;
    const paxos::Versions& versions = peer->second.versions;
    lowest = std::min({lowest, versions.allowed, versions.directory});
  }
  for (const paxos::Member& voter : membership.voters()) {
    lowest = std::min(lowest, directory_of(voter));
  }
  return lowest;
}

NodeId VersionGate::unfit_voter(const paxos::Membership& current, const paxos::Membership& next,
                                Version cluster) const {
  for (const paxos::Member& voter : next.voters()) {
    if (!current.contains(voter) && directory_of(voter) < cluster) return voter.node;
  }
  return kNobody;
}

std::string VersionGate::obstacle(NodeId node, Version version, const paxos::Election& election,
                                  Instant now) const {
  paxos::Versions versions = own(kFirstVersion);
  if (node != self_) {
    const auto peer = peers_.find(node);
    if (peer == peers_.end() || !election.hears(node, now)) {
      return now < all_expected_at_ ? "" : "is down or cut off";
    }
    versions = peer->second.versions;
  }
  if (versions.program < version) return "runs an older program";
  if (versions.allowed >= version) return "";
  // A heartbeat does not say which of the two it is.
  if (node != self_) return "holds it back with cluster_version, or for clients of 0.6.0";
  return allowed_ < version ? "holds it back with cluster_version"
                            : "holds it back for clients of 0.6.0";
}

Error VersionGate::refusal(const kv::Need& need, Version cluster, const paxos::Election& election,
                           Instant now) const {
  const std::string text =
      std::string(need.feature) + " needs cluster version " + std::to_string(need.version.value());
  std::string obstacles;
  const auto add = [&](NodeId node) {
    const std::string found = obstacle(node, need.version, election, now);
    if (found.empty()) return;
    obstacles += (obstacles.empty() ? ": node " : "; node ") + std::to_string(node.value());
    obstacles += " " + found;
  };
  add(self_);
  for (const auto& [node, heard] : election.peers()) add(node);
  // The others may have raised the version without this node, so its client must ask them.
  const bool is_cut_off = !election.hears_quorum(now, true);
  if (obstacles.empty() || is_cut_off || highest_cluster() >= need.version) {
    return {ErrorCode::no_quorum, text + ", which this node has not reached yet"};
  }
  return {need.code, text + ", and the cluster has " + std::to_string(cluster.value()) + obstacles};
}

void VersionGate::hash_into(StateHasher& hasher) const {
  hasher.add(directory_, requested_, is_held_, peers_.size());
  for (const auto& [node, peer] : peers_) {
    const auto& [program, allowed, directory, cluster] = peer.versions;
    hasher.add(node, peer.incarnation, program, allowed, directory, cluster);
  }
}

}  // namespace paxledger::engine
