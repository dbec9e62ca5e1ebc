// Fills a hole in the index and the outcomes.
//
// No hash of the chain covers them. So a node that has all blocks derives them, by applying the
// blocks to an empty state. A pruned node takes what a majority agrees on. If fewer nodes have it,
// and they agree, it takes their copy as unconfirmed: it serves that, but is no witness for it.
//
// The index of blocks that a node has skipped comes from a majority too, if there is one.
#pragma once

#include "disk/upkeep/repair/needs.hpp"

namespace paxledger::upkeep {

// Derives all of the need, or fetches at most one segment.
// Errors: io, disk_full; unverified; damaged or pruned, for a block.
Task<Outcome> fill_index(Context& context, Peers& peers, const Need& need);

struct FetchedIndex {
  std::optional<history::Table> table;
  bool is_confirmed = false;
  Outcome failure = Outcome::waiting;  // why there is no table
};
// Gets the highest blocks of the range that peers have in one segment, and stores nothing.
// Errors: io.
Task<FetchedIndex> download_index(Context& context, Peers& peers, HeightRange heights);

}  // namespace paxledger::upkeep
