// Turns a mirror into the store (docs/guide/etcd.md).
//
// The slow part, a comparison of all keys with a copy of the accounts, was done while etcd served.
// What is left is to apply the last revisions, to copy the leases, and to see that etcd stays
// still.
#pragma once

#include <string>
#include <vector>

#include "client/history/read_mirror.hpp"
#include "etcd/client/client.hpp"
#include "etcd/store/settings.hpp"

namespace paxledger::mirror {

struct PromotionOptions {
  Duration quiet = std::chrono::seconds(1);  // how long etcd must stay at one revision
  bool is_forced = false;                    // etcd need not answer.
  config::DiskReserve reserve;               // for temporary files
};

struct Promoted {
  Revision revision;
  std::size_t leases = 0;
  etcd::Settings accounts;
  std::vector<std::string> warnings;
  bool lacks_writes = false;  // etcd took a write during the promotion
};

// Returns what would make a promotion fail, after a comparison that found all keys equal, even if
// etcd's writers were stopped. Errors: those of the clients.
[[nodiscard]] Result<std::vector<std::string>> find_obstacles(etcd::Client& etcd,
                                                              client::Client& ledger);

// Makes the checks that need no stop of the writers. Returns whether etcd answers. Errors:
// unverified, unless the last comparison was equal and has the present accounts; too_large,
// for leases; those of the clients.
[[nodiscard]] Result<bool> check_promotion(etcd::Client& etcd, client::Client& ledger,
                                           const PromotionOptions& options);

// Errors: those above, and compare_failed if etcd's revision moves. After all but a timeout, the
// cluster is still a mirror.
[[nodiscard]] Result<Promoted> promote(etcd::Client& etcd, client::Client& ledger,
                                       const PromotionOptions& options);

}  // namespace paxledger::mirror
