// Finds out what a reader has missed when the history no longer reaches back to its place.
//
// The coroutines run under the lock of the Background.
#pragma once

#include "client/bus/state_reader.hpp"

namespace paxledger::client {

struct HistoryStart {
  Revision revision;        // A watch after this revision works.
  bool is_restore = false;  // The place belongs to the cluster before a restore.
  Revision origin;          // where the revisions of this cluster began
  Revision present;
};

// Returns the first revision from `place` on that a watch can begin after. If a restore has
// replaced the cluster of `call`, it ties `call` to the new one. Errors: pruned, after a wipe.
Async<Result<HistoryStart>> find_history_start(Background& background, Revision place,
                                               CallOptions& call);

// Returns whether the state at the start of the history shows that the topic got no message after
// `place`. False also means that it cannot tell. Precondition: the place is of this cluster.
Async<Result<bool>> was_quiet_until(Background& background, const std::string& topic,
                                    Revision place, Revision start, const CallOptions& call);

}  // namespace paxledger::client
