// Writes the plan for plain keys into etcd, with one transaction for each step.
#pragma once

#include "client/history/undo.hpp"
#include "undo/kube/objects/store.hpp"

namespace paxledger::undo {

// Returns the size of a step that fits into a request of etcd.
[[nodiscard]] recipes::UndoPlan::Limits step_limits(std::size_t operations_max);

// The outcome is as that of client::undo(). A plan has no key with a lease, so none can have ended.
[[nodiscard]] client::Outcome write_steps(kube::Store& store, const recipes::UndoPlan& plan);

}  // namespace paxledger::undo
