// Asks a cluster for the keys with which its voters sign checkpoints. Nothing proves the answer.
#pragma once

#include <vector>

#include "client/client.hpp"
#include "ledger/signed_note.hpp"

namespace paxledger::client {

// Takes each key from the voter itself, or from the replicated state if the voter does not answer.
// A voter whose key is in neither gets a placeholder with which nobody can sign, so that it still
// counts for the size of a majority. Errors: unverified (contradicting answers), those of the
// calls.
void fetch_keys(Client& client, const CallOptions& call, Done<ledger::ClusterKeys> done);
[[nodiscard]] Result<ledger::ClusterKeys> fetch_keys(Client& client, const CallOptions& call = {});

// The voters that have a placeholder.
[[nodiscard]] std::vector<NodeId> missing_keys(const ledger::ClusterKeys& keys);
// Replaces placeholders by the keys of `source`, but never lists a key twice.
void fill_missing_keys(ledger::ClusterKeys& keys, const ledger::ClusterKeys& source);

}  // namespace paxledger::client
