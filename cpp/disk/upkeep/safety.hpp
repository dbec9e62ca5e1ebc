// Asserts the list "What keeps it safe" of docs/internals/upkeep.md.
//
// A chore calls one of these just before it removes or renames a file. Each looks at the stores
// again, apart from the code that has decided. So a mistake in that code ends the process before it
// destroys a last copy.
#pragma once

#include <vector>

#include "disk/upkeep/repair/needs.hpp"

namespace paxledger::upkeep {

// The node is about to give up its blocks below `first`.
void assert_may_prune(const Context& context, Height first);
// The node is about to remove its index of the blocks below `first`.
void assert_may_prune_index(const Context& context, Height first);
// The node is about to give a file with these old blocks, or with their index, its final name.
void assert_may_store(const Context& context, HeightRange heights);
// The node is about to remove all bases but that of this height.
void assert_may_remove_other_bases(const Context& context, Height height);
// The node is about to delete this detached file, and keeps no copy in the quarantine.
void assert_may_delete_detached(const Context& context, const storage::BlockFile& file);
// The node is about to work on one of these needs.
void assert_are_safe(const Context& context, const std::vector<Need>& needs);

}  // namespace paxledger::upkeep
