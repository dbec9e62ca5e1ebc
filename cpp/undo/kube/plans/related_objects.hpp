// Names what went with the selected objects, but lies outside the selection.
//
// A program is more than its namespace: it has cluster roles, webhooks and definitions. A plan does
// not take those by itself, because the user has not selected them. It looks for
//  - the rest of each release of Helm that it touches,
//  - the rest of a namespace or definition that returns only because an object needs it,
//  - and the objects that were deleted within a minute of its own, in their namespaces or outside
//    all namespaces.
// For each it makes a second plan, so a note shows exactly what its command would do. Only then are
// the changes of other namespaces read.
#pragma once

#include <functional>

#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

// Makes a plan without waiting, and without notes on related objects.
using Planner = std::function<Result<Plan>(const Request&)>;

[[nodiscard]] Result<void> note_related_objects(Store& store, const Selector& selector,
                                                const Planner& planner, Plan& plan);

}  // namespace paxledger::kube
