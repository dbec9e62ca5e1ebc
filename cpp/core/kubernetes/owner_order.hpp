// Puts owners before their dependents.
//
// The garbage collector of Kubernetes deletes an object that returns before its owner. So every
// undo writes in this order, and adds its own rules for the objects that do not depend on each
// other.
#pragma once

#include <cstddef>
#include <vector>

namespace paxledger::kubernetes {

// The caller numbers its objects from 0. Entry N lists the objects that must precede object N.
using OwnerLists = std::vector<std::vector<std::size_t>>;

// Returns the numbers of the objects, each after all of its owners. It leaves out the objects whose
// owners form a circle, and all that depend on them.
[[nodiscard]] std::vector<std::size_t> owners_first(const OwnerLists& owners);

}  // namespace paxledger::kubernetes
