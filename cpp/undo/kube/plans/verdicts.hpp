// Decides what happens to each candidate, and why.
//
// Each object is first judged by itself. One that would return is then checked against its
// prerequisites (prerequisites.hpp). A way around an obstacle is recommended only if the same
// checks accept its result.
#pragma once

#include "undo/kube/plans/candidates.hpp"

namespace paxledger::kube {

// Sets the action, note, owners and needs of the rows.
[[nodiscard]] Result<void> judge(Store& store, const Request& request, const Selector& selector,
                                 RowsByKey& rows);

}  // namespace paxledger::kube
