// Commands as short texts for traces.
//
// Guarantees:
//  1. A text is printable ASCII, apart from the "…" that marks a cut. Other bytes appear as \xNN.
//  2. Its length is bounded: keys, values, transactions and lists of commands are cut.
//  3. It shows no value of a command that touches a system key, such as a user, or a Kubernetes
//     Secret. Nor does it show the accounts of etcd fronts, or bytes that are not a command.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "core/ledger/block.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::trace {

inline constexpr std::size_t kCommandsShownMax = 8;  // of a batch or a block
inline constexpr std::size_t kBytesShownMax = 48;    // of a key or a value

// E.g. `put alice 555-0100`, or `put motto "two words"`.
[[nodiscard]] std::string command_text(std::string_view bytes);

// E.g. "put alice 555-0100; delete bob; … 12 more", or "no-op".
[[nodiscard]] std::string commands_of(const paxos::Value& value);
[[nodiscard]] std::string commands_of(const ledger::Block& block);

}  // namespace paxledger::trace
