// The rules that keep an undo from erasing a disk.
//
// A volume with the reclaim policy Delete or Recycle is erased as soon as a controller sees that
// its claim is gone. So a volume never gets such a policy from a plan, unless the user names it and
// its claim is in place.
#pragma once

#include <string>

#include "undo/kube/objects/lookup.hpp"
#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

[[nodiscard]] std::string reclaim_policy_of(const Object& volume);
// Tells whether its data is erased when its claim goes.
[[nodiscard]] bool erases_its_data(const Object& volume);
// Returns its value with the policy Retain. Precondition: it is readable.
[[nodiscard]] SharedBytes retained(const Object& volume);
// Returns the key of its claim, or an empty text.
[[nodiscard]] std::string claim_key_of(const Kinds& kinds, const Object& volume);

// Tells whether the volume or snapshot `present` must not get the content of `old`.
[[nodiscard]] Result<bool> would_erase(Lookup& lookup, const Kinds& kinds, const Row& row,
                                       const Object& old, const Object& present);

// Blocks a deleted volume whose data is erased. Any other returns with the policy Retain.
[[nodiscard]] Result<void> judge_deleted_volume(Store& store, const Request& request,
                                                const Kinds& kinds, Row& row);

// Blocks a deleted claim whose volume has another one now, and warns if the data may be erased. If
// the volume was saved with Retain, it gives the command that sets the old policy again.
[[nodiscard]] Result<void> check_volume_of_claim(Store& store, const Request& request, Row& claim,
                                                 const Row& volume);

}  // namespace paxledger::kube
