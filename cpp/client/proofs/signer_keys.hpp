// Asks a cluster for the keys with which its voters sign checkpoints. Nothing proves the answer.
#pragma once

#include <vector>

#include "client/transport/client.hpp"
#include "core/ledger/signed_note.hpp"

namespace paxledger::client {

// Asks every endpoint, so that a lying minority cannot supply a majority of the keys:
//  1. The cluster and its voters are those that more than half of the endpoints name. Endpoints
//     that answer as another node than these do not count below.
//  2. If all endpoints answer, one as each voter, each names its own key and no other.
//  3. Otherwise a key counts if more than half of the endpoints name it.
// A voter without a key gets a placeholder with which nobody can sign, so that it still counts for
// the size of a majority. Errors: unverified (no majority of the voters has a key), timeout (too
// few endpoints answer), those of the calls.
void fetch_keys(Client& client, const CallOptions& call, Done<ledger::ClusterKeys> done);
[[nodiscard]] Result<ledger::ClusterKeys> fetch_keys(Client& client, const CallOptions& call = {});
// Does the same with nodes that cannot write.
[[nodiscard]] Result<ledger::ClusterKeys> fetch_keys_without_checkpoint(Client& client);

// Returns the voters that have a placeholder.
[[nodiscard]] std::vector<NodeId> missing_keys(const ledger::ClusterKeys& keys);
// Replaces placeholders by the keys of `source`, except for keys that two nodes would share.
void fill_missing_keys(ledger::ClusterKeys& keys, const ledger::ClusterKeys& source);

}  // namespace paxledger::client
