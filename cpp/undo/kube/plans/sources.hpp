// Reads the rows of a selection, each with its old and its present version.
//
// The old version comes from one of four sources: the history of deletions, a diff, the last change
// of an object, or a backup.
#pragma once

#include <string>
#include <vector>

#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

// The changes after `since` and up to `until`.
struct Period {
  Revision since;
  Revision until;
};

// A row with the action `restore` still needs its verdict. It lacks `old` if the object did not
// exist then.
[[nodiscard]] Result<RowsByKey> read_rows(Store& store, const Request& request,
                                          const Selector& selector,
                                          const std::vector<kv::KeyRange>& ranges, Period period);

// Returns the row that takes back the last change of an object. Errors: not_found.
[[nodiscard]] Result<Row> read_last_change(Store& store, const Selector& selector,
                                           const std::string& key);

}  // namespace paxledger::kube
