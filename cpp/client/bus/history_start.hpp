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

// Returns the first revision from `through` on whose state has the topic's messages up to that
// number. That is `through` itself, unless a restore has written them later.
Async<Result<Revision>> first_whole_state(StateReader& present, const std::string& topic,
                                          Revision through);

// Returns whether the state shows that the retention has deleted no message after `place`, apart
// from what it did up to the revision `since`. A reader then misses nothing without the history.
// False also means that the state cannot tell.
Async<Result<bool>> keeps_all_after(StateReader& state, const std::string& topic, Revision place,
                                    Revision since);

}  // namespace paxledger::client
