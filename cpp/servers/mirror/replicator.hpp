// Keeps a cluster equal to an etcd. Start here to understand this module.
//
// The replicator keeps nothing but what the cluster has, so each attempt starts at step 1:
//
//  1. It takes the mirror over, after which no earlier command can change it.
//  2. It connects to one member of etcd, and stays there.
//  3. It checks that etcd still has the mirror's past (comparison.hpp).
//  4. If the cluster is new, or etcd has compacted that past, it lists all keys (listing.hpp).
//     A new cluster can begin with an older state (recent_revisions.hpp).
//  5. It watches all keys from the next revision on (change_feed.hpp).
//
// It only reads from etcd, and leaves a reserve on the disks (disk_guard.hpp).
#pragma once

#include <functional>
#include <string>

#include "client/history/read_mirror.hpp"
#include "etcd/client/client.hpp"
#include "servers/mirror/disk_guard.hpp"
#include "servers/mirror/early_pruner.hpp"
#include "servers/mirror/listing.hpp"
#include "servers/mirror/reporter.hpp"

namespace paxledger::mirror {

using Log = std::function<void(const std::string&)>;

class Replicator {
 public:
  enum class Until : std::uint8_t { caught_up, failure };

  // The client of etcd must expect the cluster id of the mark, if there is one. A process that
  // gives the same `name` again continues its own work. `log` is called from two threads.
  Replicator(etcd::Client& etcd, client::Client& ledger, config::MirrorSettings settings,
             std::uint32_t name, Log log);
  Replicator(const Replicator&) = delete;
  Replicator& operator=(const Replicator&) = delete;
  // Reports that nobody follows.
  ~Replicator();

  // Tells whether another process follows etcd without a problem.
  [[nodiscard]] bool is_redundant(const kv::MirrorState& mirror) const;

  // Makes one attempt, and reports its failure. Returns the revision that the mirror has reached.
  // Errors: contradiction(); configuration, if the cluster cannot be a mirror; too_large;
  // disk_full, at the reserve; those of the clients.
  Result<Revision> follow(Until until);

 private:
  Result<Revision> attempt(Until until);
  // Returns the mirror as it is afterwards.
  Result<client::MirrorView> take_over(std::uint64_t cluster_id);
  // Returns whether a watch can continue the mirror.
  Result<bool> check_past(const client::MirrorView& mirror, Revision etcd_revision);
  // Returns the revision that the mirror has afterwards.
  Result<Revision> copy(const client::MirrorView& mirror, Revision etcd_revision);
  // Gives up the recent revisions if only they do not fit, and nobody has named them.
  Result<void> check_space(const Listing& listing, RecentRevisions& recent);
  void prune_early(const NodeDisk& disk, std::uint64_t awaited_bytes);

  etcd::Client& etcd_;
  client::Client& ledger_;
  config::MirrorSettings settings_;
  std::uint32_t name_;
  Log log_;
  Reporter reporter_;
  std::uint64_t number_ = 0;             // The name is its upper half, and the rest is random.
  std::optional<Revision> stuck_after_;  // No watch gets beyond this revision.
  EarlyPruner pruner_;                   // only for the thread of the guard
  DiskGuard disks_;                      // last, because its thread uses the other members
};

}  // namespace paxledger::mirror
