// Names the objects of the selection that another API server keeps in the same store.
//
// OpenShift has its Routes and ImageStreams under a prefix of their own, and other aggregated APIs
// may have any layout. A plan cannot select such keys, but the deletion of a namespace or a release
// takes them along. They are recognised by their values. The keys of a second Kubernetes, which has
// its own namespace kube-system, do not count.
#pragma once

#include <string_view>

#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

// Tells whether a backup must keep this key for note_foreign_objects().
[[nodiscard]] bool may_be_foreign_object(const Kinds& kinds, const Selection& selection,
                                         std::string_view key);

// Adds a note for each folder with such objects that are deleted, or for an undo also changed.
[[nodiscard]] Result<void> note_foreign_objects(Store& store, const Selector& selector, Plan& plan);

}  // namespace paxledger::kube
