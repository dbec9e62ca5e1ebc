// Walks over all keys of etcd and of its mirror side by side, with one page of each in memory.
#pragma once

#include <functional>
#include <optional>

#include "client/transport/client.hpp"
#include "etcd/client/client.hpp"

namespace paxledger::mirror {

// At least one side has the key.
struct KeyPair {
  std::optional<kv::Entry> in_etcd;
  std::optional<kv::Entry> in_mirror;

  [[nodiscard]] std::string_view key() const { return in_etcd ? in_etcd->key : in_mirror->key; }
};

using KeyPairVisitor = std::function<Result<void>(const KeyPair&)>;

// Without `mirror_revision`, it takes the mirror's present keys without their values, which is all
// that an open gap lets it read. Errors: those of both clients, and of `visit`.
[[nodiscard]] Result<void> visit_key_pairs(etcd::Client& etcd, Revision etcd_revision,
                                           client::Client& ledger,
                                           std::optional<Revision> mirror_revision,
                                           const KeyPairVisitor& visit);

}  // namespace paxledger::mirror
