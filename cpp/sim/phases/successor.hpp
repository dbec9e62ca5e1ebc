// The last phase of some runs: a new cluster takes the place of the old one, restored from a
// backup, filled from a snapshot of etcd, or empty. It must refuse the sessions, leases and
// revisions that the old one gave out. After a restore, each group continues where it was.
#pragma once

#include <cstdint>

#include "sim/phases/scripted_cluster.hpp"

namespace paxledger::sim {

class Simulation::Successor : ScriptedCluster {
 public:
  explicit Successor(Simulation& old)
      : ScriptedCluster(old, "successor"),
        old_(old),
        model_(old.world_->history().model()),
        messages_(old.world_->history().messages()) {}

  void run();

 private:
  // A new client takes the ids that old clients would have, if all clusters counted alike.
  void add_client();

  // Sends the commands of `paxledger restore`.
  void restore(std::uint64_t backup);
  void restore_messages(const std::string& list, const MessageList::Numbers& numbers);
  // Takes all that waits for the group.
  void continue_group(const std::string& prefix, const GroupModel& before);

  // Sends what `paxledger restore` makes of a snapshot of etcd. Some keys get a lease.
  void adopt();
  void use_old_sessions();
  void use_old_leases();
  void use_old_revision(Revision seen);

  Simulation& old_;
  // Both are of the old cluster.
  const Model& model_;
  const MessageList& messages_;
};

}  // namespace paxledger::sim
