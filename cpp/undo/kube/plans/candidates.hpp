// Finds the objects that a plan is about, each with its old and its present version.
//
// It begins with the rows of the selection (sources.hpp). Two steps then widen that, with deleted
// objects only:
//  1. Downwards, to what was deleted with an object: its dependents, the content of a namespace,
//     and the objects of a definition. Kubernetes may have deleted these after `until`.
//  2. Upwards, to what an object needs: its namespace, its definition, and the volume of a claim.
#pragma once

#include <string>

#include "undo/kube/plans/sources.hpp"

namespace paxledger::kube {

// A row with the action `restore` still needs its verdict. It lacks `old` if the object did not
// exist then.
[[nodiscard]] Result<RowsByKey> find_candidates(Store& store, const Request& request,
                                                const Selector& selector, Revision since,
                                                Revision until);

// Returns the keys of its namespace, its definition, and its volume or the content of its
// snapshot. Precondition: it has `old`.
[[nodiscard]] std::vector<std::string> prerequisites_of(const Row& row, const Kinds& kinds);

// Returns the keys of its prerequisites, and the UIDs of its owners. Precondition: it has `old`.
[[nodiscard]] std::vector<std::string> parents_of(const Row& row, const Kinds& kinds);

// Returns the namespace in which it can have dependents, or an empty text for all namespaces.
[[nodiscard]] const std::string& namespace_of_dependents(const Row& row);

// Tells whether the object was deleted. It also holds for one that has returned, so that a second
// run finds its dependents.
[[nodiscard]] bool was_lost(const Row& row);

}  // namespace paxledger::kube
