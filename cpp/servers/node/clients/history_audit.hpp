// The admin action "history" (docs/spec/client-protocol.md).
#pragma once

#include <string_view>

#include "core/kv/state_machine.hpp"
#include "servers/node/service/block_reads.hpp"

namespace paxledger::node {

// The value of its result is the JSON of the answer. Errors: bad_request.
[[nodiscard]] Result<LongRead> history_audit(std::string_view argument,
                                             const kv::StateMachine& state);

}  // namespace paxledger::node
