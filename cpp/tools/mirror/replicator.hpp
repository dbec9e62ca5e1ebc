// Keeps a cluster equal to an etcd. Start here to understand this module.
//
// The replicator keeps nothing but what the cluster has, so each attempt begins anew:
//
//  1. It takes the mirror over, after which no earlier command can change it.
//  2. It connects to one member of etcd, and stays there.
//  3. It checks that etcd still has the mirror's past (comparison.hpp).
//  4. If the cluster is new, or etcd has compacted that past, it lists all keys (listing.hpp).
//  5. It watches all keys from the next revision on (change_feed.hpp).
//
// It only reads from etcd.
#pragma once

#include <functional>
#include <string>

#include "client/keys/read_mirror.hpp"
#include "servers/etcd/client/client.hpp"
#include "tools/mirror/reporter.hpp"

namespace paxledger::mirror {

using Log = std::function<void(const std::string&)>;

class Replicator {
 public:
  enum class Until : std::uint8_t { caught_up, failure };

  // The client of etcd must expect the cluster id of the mark, if there is one. A process that
  // gives the same `name` again continues its own work.
  Replicator(etcd::Client& etcd, client::Client& ledger, std::uint32_t name, Log log);
  Replicator(const Replicator&) = delete;
  Replicator& operator=(const Replicator&) = delete;
  // Reports that nobody follows.
  ~Replicator();

  // Tells whether another process follows etcd without a problem.
  [[nodiscard]] bool is_redundant(const kv::MirrorState& mirror) const;

  // Makes one attempt, and reports its failure. Returns the revision that the mirror has reached.
  // Errors: contradiction(); configuration, if the cluster cannot be a mirror; too_large; those of
  // the clients.
  Result<Revision> follow(Until until);

 private:
  Result<Revision> attempt(Until until);
  // Returns the mirror as it is afterwards.
  Result<client::MirrorView> take_over(std::uint64_t cluster_id);
  // Returns whether a watch can continue the mirror.
  Result<bool> check_past(const client::MirrorView& mirror, Revision etcd_revision);
  Result<void> list(const client::MirrorView& mirror, Revision etcd_revision);

  etcd::Client& etcd_;
  client::Client& ledger_;
  std::uint32_t name_;
  Log log_;
  Reporter reporter_;
  std::uint64_t number_ = 0;             // The name is its upper half, and the rest is random.
  std::optional<Revision> stuck_after_;  // No watch gets beyond this revision.
};

}  // namespace paxledger::mirror
