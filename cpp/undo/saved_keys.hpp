// The old values of an undo that does not take them from the history.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "undo/kube/objects/selection.hpp"

namespace paxledger::undo {

struct SavedKeys {
  Revision revision;                // in the store that they were saved from
  std::vector<kv::ScanItem> items;  // by rising keys
};

using KeyTest = std::function<bool(std::string_view key)>;
// Reads the keys of a range that pass the test.
using ReadBackup = std::function<Result<SavedKeys>(const kv::KeyRange&, const KeyTest&)>;

// Returns the reader of one state of a cluster, which must outlive it.
[[nodiscard]] ReadBackup state_as_backup(client::Client& cluster, Revision revision);

// Reads the objects that the selection can lead to. Errors: not_found; those of `read`.
[[nodiscard]] Result<kube::Backup> read_objects(const ReadBackup& read,
                                                const kube::Selection& selection);

}  // namespace paxledger::undo
