// Checks that what a plan leaves to the controllers is really made again.
//
// A Pod is left to its controller. But that controller may be gone for good, a Job that has
// finished starts no Pod, and of an operator nobody knows. Such a row is named with its reason
// instead.
#pragma once

#include <vector>

#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

// Turns `remade` into `left` where that is so. Precondition: all other verdicts are final.
[[nodiscard]] Result<void> check_controllers(Store& store, const Kinds& kinds,
                                             std::vector<Row>& rows);

}  // namespace paxledger::kube
