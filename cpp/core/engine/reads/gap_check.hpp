// Keeps the readers of a mirror from states that etcd never had (core/kv/mirror/gaps.hpp).
#pragma once

#include "core/engine/io.hpp"
#include "core/kv/state_machine.hpp"

namespace paxledger::engine {

// Errors: pruned with Reason::gap, for a state within a gap, and for a watch that would cross one.
// While a gap is open, the present is such a state. System keys stay readable, and so do the
// present keys without their values, from which the mirror learns how far it has come.
[[nodiscard]] Result<void> check_gaps(const ClientRead& read, const kv::StateMachine& store);

}  // namespace paxledger::engine
