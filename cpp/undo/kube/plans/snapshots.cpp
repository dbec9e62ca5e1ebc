#include "undo/kube/plans/snapshots.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "undo/kube/objects/rules.hpp"

namespace paxledger::kube {
namespace {

struct SnapshotKind {
  std::string_view folder;
  std::string_view content_folder;
  std::string_view content_field;  // in the status of the snapshot
};

constexpr SnapshotKind kSnapshotKinds[] = {
    {"snapshot.storage.k8s.io/volumesnapshots", "snapshot.storage.k8s.io/volumesnapshotcontents",
     "boundVolumeSnapshotContentName"},
    {"groupsnapshot.storage.k8s.io/volumegroupsnapshots",
     "groupsnapshot.storage.k8s.io/volumegroupsnapshotcontents",
     "boundVolumeGroupSnapshotContentName"},
};

}  // namespace

bool is_snapshot_content(const ObjectName& name) {
  return std::ranges::count(kSnapshotKinds, name.kind.folder, &SnapshotKind::content_folder) > 0;
}

bool erases_its_snapshot(const Object& content) {
  return content.spec().text("deletionPolicy") == "Delete";
}

std::string content_key_of(const Kinds& kinds, const Row& row) {
  for (const SnapshotKind& kind : kSnapshotKinds) {
    if (!row.name.is(kind.folder)) continue;
    const std::string name = Object(row.old->value.view()).status().text(kind.content_field);
    const std::string key = kinds.key_of(kind.content_folder, "", name);
    return kinds.name_of(key) ? key : std::string();
  }
  return {};
}

Result<void> judge_deleted_content(Store& store, Row& row) {
  const std::string_view old = row.old->value.view();
  if (!Object(old).is_readable()) {
    row.warn("its deletion policy cannot be read; unless that was Retain, its data is erased");
    return {};
  }
  // The policy at the deletion counts, which need not be that of the version that would return.
  ASSIGN_OR_RETURN(deletion, store.find_deletion(row.key, {}));
  const bool is_own = deletion && is_same_object(deletion->last.value.view(), old);
  if (erases_its_snapshot(Object(is_own ? deletion->last.value.view() : old)))
    row.decide(Row::Action::blocked, "its deletion policy has erased the data of the snapshot");
  return {};
}

}  // namespace paxledger::kube
