// The rules for the snapshots of disks, which resemble those for claims and volumes (volumes.hpp).
//
// A VolumeSnapshot is bound to a VolumeSnapshotContent. If that has the deletion policy Delete, the
// driver erases the data before the two objects go. They would return as `readyToUse`, and no
// controller checks that again. The same holds for the snapshots of a group of volumes.
#pragma once

#include <string>

#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

[[nodiscard]] bool is_snapshot_content(const ObjectName& name);
// Tells whether the data of this content is erased when its snapshot goes.
[[nodiscard]] bool erases_its_snapshot(const Object& content);

// Returns the key of the content that a snapshot is bound to, and an empty text for any other row.
// Precondition: it has `old`.
[[nodiscard]] std::string content_key_of(const Kinds& kinds, const Row& row);

// Blocks a deleted content whose data is erased.
[[nodiscard]] Result<void> judge_deleted_content(Store& store, Row& row);

}  // namespace paxledger::kube
