// Notices a moment that lies in the middle of a deletion.
//
// Kubernetes first marks a namespace, a definition or an owner with finalizers, then deletes what
// belongs to it, and removes the object itself last. Helm does the same with the record of a
// release. A plan that begins after the mark sees only the rest, and would bring back a part as if
// it were the whole.
#pragma once

#include "undo/kube/plans/candidates.hpp"

namespace paxledger::kube {

// Blocks each such object, and names the moment to use. Precondition: the rows have their verdicts.
[[nodiscard]] Result<void> block_early_deletions(Store& store, const Request& request,
                                                 const Selector& selector, Revision since,
                                                 RowsByKey& rows);

}  // namespace paxledger::kube
