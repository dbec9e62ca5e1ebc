// Decides which encrypted objects belong to a selected release.
//
// Encryption hides Helm's annotations, but not when an object was written. Helm writes its record
// before and after each piece of work. So an encrypted object in the release's namespace is taken
// if it changed between two such writes, and any other is named and left alone.
#pragma once

#include "undo/kube/plans/sources.hpp"

namespace paxledger::kube {

// Precondition: the selector has a release, and the rows have no verdicts yet.
[[nodiscard]] Result<void> judge_encrypted_members(Store& store, const Request& request,
                                                   const Selector& selector, Period period,
                                                   RowsByKey& rows);

}  // namespace paxledger::kube
