// Checks that etcd has what the mirror has, at the mirror's revision.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/history/read_mirror.hpp"
#include "etcd/client/client.hpp"

namespace paxledger::mirror {

struct Comparison : kv::MirrorComparison {
  struct Example {
    std::string key;
    std::string problem;
  };

  Revision etcd_revision;
  std::vector<Example> examples;        // the first differences of each kind
  std::optional<Error> accounts_error;  // The user may not copy the accounts.
};

// Compares all fields of all keys, copies the accounts if they are equal, and records the result.
// Errors: pruned, if etcd has compacted the revision or a gap is open; those of the clients.
[[nodiscard]] Result<Comparison> compare_all(etcd::Client& etcd, client::Client& ledger,
                                             config::DiskReserve reserve);

// Tells whether the last comparison, if there is one, was made before the last gap had ended.
[[nodiscard]] bool lacks_comparison(const kv::MirrorState& mirror);

// Compares the number of keys and those that changed last. That is cheap enough for each new
// connection, and finds an etcd that has given out these revisions a second time.
// Errors: contradiction(); pruned, if etcd has compacted the revision; those of the clients.
[[nodiscard]] Result<void> compare_last_changes(etcd::Client& etcd, client::Client& ledger,
                                                Revision revision);

}  // namespace paxledger::mirror
