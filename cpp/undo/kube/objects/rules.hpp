// What Kubernetes' controllers and its validation mean for single objects.
#pragma once

#include <string>
#include <string_view>

#include "undo/kube/objects/kinds.hpp"
#include "undo/kube/objects/object.hpp"
#include "undo/kube/objects/store.hpp"

namespace paxledger::kube {

// Tells whether the object exists, and is not being deleted.
[[nodiscard]] bool is_alive(const std::optional<StoredObject>& version);

// Tells whether a controller makes such an object again, so that an old one would only disturb.
[[nodiscard]] bool is_transient(const ObjectName& name, const Object& object);

// Tells whether its controller keeps a limited number of such objects, and removes the oldest.
[[nodiscard]] bool is_kept_as_history(const ObjectName& name, const Object& object);

// Tells whether it is a Job or a Pod that has succeeded or failed.
[[nodiscard]] bool has_finished(const ObjectName& name, const Object& object);

// Tells whether it is a finished Job that Kubernetes deletes after its time to live.
[[nodiscard]] bool is_expiring_job(const ObjectName& name, const Object& object);

// Tells whether both values are versions of one object. Encrypted ones must be equal.
[[nodiscard]] bool is_same_object(std::string_view first, std::string_view second);

// Tells whether nothing is lost if the new object `present` stays in the place of `old`.
[[nodiscard]] bool is_full_replacement(const ObjectName& name, std::string_view old,
                                       std::string_view present);

// A write to the store bypasses the validation of kube-apiserver. This returns why `present` must
// not get the content of `old`, or an empty text.
[[nodiscard]] std::string obstacle_to_revert(const ObjectName& name, const Object& old,
                                             const Object& present);

// Tells whether it is a StatefulSet that deletes the claims of the replicas that it loses.
[[nodiscard]] bool deletes_claims_when_scaled(const ObjectName& name, const Object& object);

// Returns the versions, such as "v1", that a CustomResourceDefinition has.
[[nodiscard]] std::vector<std::string> versions_of(const Object& definition);

}  // namespace paxledger::kube
