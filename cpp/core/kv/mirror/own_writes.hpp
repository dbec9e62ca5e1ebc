// What becomes of ordinary operations in a mirror, where only etcd may give out revisions.
//
// Users and the list of nodes are keys, and must stay changeable. So a put or a delete of a system
// key takes no revision there. It is in the chain as any command, but not in the history of keys.
// Such an entry has `created` 0, and its `revision` counts its writes, which serves a condition.
#pragma once

#include <optional>

#include "core/kv/commands/command.hpp"

namespace paxledger::kv {

// Returns the result of such a write, or a refusal. Returns nothing if the operation runs as usual.
[[nodiscard]] std::optional<CommandResult> intercept_in_mirror(const Operation& operation,
                                                               WriteTransaction& transaction);

}  // namespace paxledger::kv
