// Keeps the backup of one Kubernetes out of another one.
//
// The namespace kube-system cannot be deleted, so its UID names a Kubernetes. Unlike the cluster id
// of etcd, it is the same after a restore.
#pragma once

#include <string>
#include <string_view>

#include "undo/kube/objects/store.hpp"

namespace paxledger::undo {

// Tells whether this is the key of kube-system, under any prefix.
[[nodiscard]] bool is_identity_key(std::string_view key);

// Compares each kube-system of the backup, and the one under `prefix`. It passes if neither side
// has any. Errors: bad_request, whose message is the evidence; those of the store.
[[nodiscard]] Result<void> check_same_kubernetes(kube::Store& store, const kube::Backup& backup,
                                                 const std::string& prefix);

}  // namespace paxledger::undo
