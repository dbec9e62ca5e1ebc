// The cluster version: when it rises, and what is refused until then (docs/decisions/0038).
//
// Rules:
//  V0. No node serves a version below kVersionMin. A node raises its directory to that when it
//      starts. The leader of an older ledger logs it after its barrier, without waiting for other
//      nodes. Older programs cannot read the packets of these nodes, so none of them votes.
//      The first block of a new cluster logs the highest version that its leader, and each node
//      that it has heard, allows. Commands and reads wait for that block.
//  V1. Heartbeats say which version a node knows, allows, has on its directory, and has applied.
//      It allows only kVersionMin while it has clients that a higher version would refuse.
//  V2. A node that hears all others allow a version raises its directory to it, durably. Older
//      programs refuse that directory.
//  V3. The leader logs RaiseVersion once the directories of all nodes have that version.
//  V4. A node becomes a voter only if its directory has the version of the cluster.
//  V5. A command is proposed, and applied, only if the cluster has the version that it needs.
//  V6. A node raises its directory before it stores a block or a snapshot of a higher version. It
//      stops if its program does not know that version.
// By V2 to V4, no voter runs a program that would misread a command. A founder that the first
// leader has not heard may run one, but by V6 it stops at the first block.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "base/state_hasher.hpp"
#include "core/engine/settings.hpp"
#include "core/kv/commands/operations.hpp"
#include "core/paxos/election.hpp"
#include "core/paxos/membership.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::engine {

class VersionGate {
 public:
  VersionGate(const Settings& settings, Version directory, Instant now);

  // V1.
  [[nodiscard]] paxos::Versions own(Version cluster) const {
    return {program_, allowed(), directory_, cluster};
  }
  void hold(bool is_held) { is_held_ = is_held; }
  void hear(paxos::Member from, const paxos::Versions& versions);

  // V2 and V6. The version to raise the directory to, unless that was asked for already.
  [[nodiscard]] std::optional<Version> raise_directory(Version cluster,
                                                       const paxos::Election& election,
                                                       Instant now);
  void on_directory_raised(Version version);
  // V6. `sender`: the newest heartbeat of the node that has the snapshot.
  [[nodiscard]] bool may_store_snapshot(const paxos::Heartbeat& sender, Height height) const;

  // V0. The version for the first block.
  [[nodiscard]] Version of_new_cluster() const;
  // V3. The highest version that the leader may log.
  [[nodiscard]] Version agreed(const paxos::Membership& membership,
                               const paxos::Election& election) const;
  // V4. The first of `next` that is no voter yet, and lacks the version; or kNobody.
  [[nodiscard]] NodeId unfit_voter(const paxos::Membership& current, const paxos::Membership& next,
                                   Version cluster) const;
  [[nodiscard]] Version directory_of(paxos::Member member) const;

  // V5. Why a command is refused. Precondition: it needs more than `cluster`. The code is no_quorum
  // if the version is about to rise, or has risen at other nodes.
  [[nodiscard]] Error refusal(const kv::Need& need, Version cluster,
                              const paxos::Election& election, Instant now) const;

  void hash_into(StateHasher& hasher) const;

 private:
  struct Peer {
    Incarnation incarnation;
    paxos::Versions versions;
  };
  [[nodiscard]] Version allowed() const {
    return is_held_ ? std::min(allowed_, kVersionMin) : allowed_;
  }
  [[nodiscard]] Version highest_cluster() const;
  // What keeps a peer from this version; empty if nothing does.
  [[nodiscard]] std::string obstacle(NodeId node, Version version, const paxos::Election& election,
                                     Instant now) const;

  NodeId self_;
  Version program_;
  Version allowed_;  // by the configuration
  bool is_held_ = false;
  Version directory_;
  Version requested_;        // for the directory
  Instant all_expected_at_;  // a peer that is silent then lags
  std::map<NodeId, Peer> peers_;
};

}  // namespace paxledger::engine
