// Makes Helm's records agree with the objects that a plan takes back (helm.hpp).
//
// Helm believes its newest record, and never looks at the objects to see what is installed. So:
//  - `undelete` gives that record the status that it had before the uninstall. It leaves a record
//    away if Helm's history went on without it, since that one would become the newest.
//  - `undo` gives a release exactly the records that it had at the moment, and so removes those of
//    later revisions. It does that only if the selection has all kinds of objects.
// Both need only the names and revisions of the records, except for the status before an uninstall.
// If that is encrypted, a note gives the Helm command that repairs it.
#pragma once

#include <vector>

#include "undo/kube/plans/sources.hpp"

namespace paxledger::kube {

// Changes the verdicts of records, and may add rows. Precondition: the rows have their verdicts.
[[nodiscard]] Result<std::vector<Note>> judge_releases(Store& store, const Request& request,
                                                       const Selector& selector, Period period,
                                                       RowsByKey& rows);

// Returns the last state before the newest revision of the selected release.
// Errors: configuration, not_found and pruned, if there is none.
[[nodiscard]] Result<Revision> find_last_upgrade(Store& store, const Selection& selection);

}  // namespace paxledger::kube
