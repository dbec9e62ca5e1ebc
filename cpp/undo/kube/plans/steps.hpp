// Groups the rows of a layer into steps. Each step is one transaction, and so has one revision.
//
// A revision is an object's resourceVersion. Kubernetes watches each kind by itself, and a watch
// that is cut off continues after the last resourceVersion that it has received. If two objects of
// one kind had the same, a controller might never hear of the second. So a step has at most one
// object of each kind.
//
// On the other hand, a controller that sees an owner without its dependent makes a new one. So an
// owner shares its step with its current dependent of each kind, and the others are in the next
// steps. A namespace counts as the owner of what controllers put into every namespace, and a volume
// as the owner of its claim.
#pragma once

#include <span>
#include <vector>

#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

using Step = std::vector<Row*>;

// The rows are in the order of the plan (order.hpp). The result keeps each row behind its owners
// and the rows that it needs.
[[nodiscard]] std::vector<Step> steps_of(std::span<Row* const> layer);

}  // namespace paxledger::kube
