// Joins steps into bursts. It is a function of its inputs.
//
// The steps are taken from the oldest, and the first rule that fits places each:
//  1. What is deleted with a namespace, a definition or an owner outside namespaces belongs to the
//     deletion of that object, however long it takes.
//  2. What Helm does to a release, from its first record to its last, is one burst.
//  3. The work of a controller is counted in the burst before it, if it has begun soon after.
//  4. Other work of controllers, and steady writes, make a routine burst for each namespace.
//  5. All else makes bursts of deletions and bursts of writes for each namespace, up to a pause.
//
// Invariant: each step is counted in exactly one burst.
#pragma once

#include <span>
#include <vector>

#include "undo/kube/bursts/burst_steps.hpp"

namespace paxledger::kube {

// Returns the bursts in the order of their beginnings. A pause longer than `gap` ends one.
// Precondition: the steps are sorted by `since`.
[[nodiscard]] std::vector<Burst> join_steps(std::span<const BurstStep> steps, Duration gap);

}  // namespace paxledger::kube
