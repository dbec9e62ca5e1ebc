// The command of the log that changes the voters (docs/decisions/0025).
#pragma once

#include <optional>
#include <string_view>

#include "base/bytes.hpp"
#include "core/kv/commands/command.hpp"
#include "core/paxos/membership.hpp"

namespace paxledger::engine {

// The command that makes `next` the membership. That of the first epoch names the voters of a new
// cluster, and is in its first block.
[[nodiscard]] SharedBytes encode_change(const paxos::Membership& next);

// The membership after `command`, or nothing if it changes none. A command that ends another epoch
// does nothing, so late copies are harmless.
[[nodiscard]] std::optional<paxos::Membership> apply_change(Epoch current,
                                                            const kv::Command& command);
// An overload for bytes that need not be a command.
[[nodiscard]] std::optional<paxos::Membership> apply_change(Epoch current, std::string_view bytes);

}  // namespace paxledger::engine
