// The applied state of nodes that cannot write (docs/decisions/0069).
//
// Each node signs its state after a linearizable read. If a majority signs the same one, their
// signatures together are a checkpoint, although the log lacks it. A client must never remember
// that checkpoint: no node could prove later that the history continues it.
//
// Nodes whose logs were deleted cannot elect a leader. They sign what they have applied.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/proofs/trust.hpp"
#include "client/transport/spool.hpp"
#include "operations/backup/observer.hpp"
#include "operations/backup/save/nodes.hpp"

namespace paxledger::backup {

struct UnloggedState {
  ledger::Checkpoint checkpoint;
  std::string note;                    // with the signatures of a majority
  std::string seal;                    // the proof of sealed_range()
  std::vector<std::size_t> endpoints;  // of the nodes that have it
  bool is_current = true;              // known to include every acknowledged write
};

// Precondition: `trust` has keys. Errors: io, which names what each node said; pruned, if most
// nodes find the remembered checkpoint too old; unverified, if the state does not continue it.
[[nodiscard]] Result<UnloggedState> sign_unlogged_state(const Nodes& nodes,
                                                        const std::vector<std::size_t>& endpoints,
                                                        const client::Trust& trust);

// Returns the checked proofs of all its entries. Errors: io, unverified.
[[nodiscard]] Result<std::shared_ptr<client::Spool>> fetch_unlogged_state(
    client::Client& client, const UnloggedState& state, const Observer& observer);

}  // namespace paxledger::backup
