// The puts of a command for topics depend on the state, so its outcome lists them for the history.
//
//   puts  := { shared:var rest:varstr value }*   the key begins with `shared` bytes of the last
//   value := 0:var                               the value and the lease of the last put
//          | 1:var bytes:varstr lease:var
//          | 2+index:var lease:var               a message that the command carries
#pragma once

#include <span>

#include "core/kv/commands/operation.hpp"

namespace paxledger::kv {

// Messages that are in the command itself, so that its outcome need not repeat them.
using Carried = std::span<const std::string_view>;

[[nodiscard]] std::string encode_puts(std::span<const Change> changes, Carried messages = {});
// Stops where the bytes are malformed.
void visit_puts(std::string_view puts, const AccessVisitor& visit, Carried messages = {});

}  // namespace paxledger::kv
