// Checks the rules of the cluster version (core/engine/membership/version_gate.hpp) against the
// decided blocks.
#pragma once

#include <map>
#include <string>

#include "core/paxos/membership.hpp"
#include "sim/checks/agreed_history.hpp"

namespace paxledger::sim {

// Each check returns "version: " and what is wrong, or nothing.
class VersionCheck {
 public:
  // The directory of this incarnation has the version, durably.
  void has_directory(paxos::Member member, Version version);
  // Checks the next block of the history, if there is one.
  [[nodiscard]] std::string follow(const AgreedHistory& history);
  // A node stores the block or the snapshot of this height.
  [[nodiscard]] std::string stores(Height height, Version directory) const;

  // That of the cluster after this block.
  [[nodiscard]] Version at(Height height) const;
  [[nodiscard]] Version newest() const { return at(followed_); }

 private:
  Height followed_;
  std::map<Height, Version> raised_ = {{Height(0), kFirstVersion}};
  std::map<paxos::Member, Version> directories_;
};

}  // namespace paxledger::sim
