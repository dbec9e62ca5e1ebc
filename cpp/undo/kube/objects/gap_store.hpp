// Lets plans and lists of changes read the history of a mirror across its gaps.
//
// A mirror records the last write of each key within a gap with its true revision, and all
// deletions at the first revision of the gap. Its nodes refuse to show a state in between. Plans
// ask for such states all the time, for example for the version just before a change.
#pragma once

#include <memory>

#include "core/kv/mirror/gaps.hpp"
#include "undo/kube/objects/store.hpp"

namespace paxledger::kube {

// Within a gap, a moment and a scan mean the last state before it. A single key has the version
// that agrees with the recorded changes. The caller must tell the user of the gaps.
[[nodiscard]] std::unique_ptr<Store> across_gaps(std::unique_ptr<Store> store, kv::Gaps gaps);

}  // namespace paxledger::kube
