// Builds the replicated state from the files of this machine's nodes, and changes none of them.
#pragma once

#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/engine/state/applied_state.hpp"
#include "network/config/configuration.hpp"
#include "operations/backup/files/message_search.hpp"

namespace paxledger::backup {

struct StoredState {
  engine::AppliedState state;
  Height known_through;  // If this is above the state, the blocks between are lost.
  std::vector<std::string> warnings;
};

// Returns the state that one stopped node has on its own. A warning names the damage at which it
// ends. Errors: those of storage::read_history.
[[nodiscard]] Result<StoredState> read_state_of_node(const config::Configuration& configuration,
                                                     NodeId node);

// Returns the newest state that the files of all `nodes` give together; they may run. It comes from
// an intact snapshot or block 1, and from blocks that link to that. Their checkpoints must not
// contradict it, and must confirm a snapshot from a quarantine. Errors: io; damaged.
[[nodiscard]] Result<StoredState> read_newest_state(const config::Configuration& configuration,
                                                    const std::vector<NodeId>& nodes);

// Passes the blocks that the search needs to it, from any file in these data directories that has
// an intact copy. Errors: io, those of the search.
[[nodiscard]] Result<void> search_stored_blocks(const std::vector<std::string>& directories,
                                                ClusterId cluster, MessageSearch& search);

}  // namespace paxledger::backup
