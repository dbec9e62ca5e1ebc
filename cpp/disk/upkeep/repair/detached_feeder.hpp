// Passes the detached blocks (disk/storage/blocks/detached_blocks.hpp) to the replica once it has
// fetched the damaged ones before them, and removes each file when the store has all its blocks.
#pragma once

#include "disk/upkeep/context.hpp"

namespace paxledger::upkeep {

// Ends when no file is left.
Task<> feed_detached_blocks(Context& context);

}  // namespace paxledger::upkeep
