// Fills a hole in the index and the outcomes.
//
// No hash of the chain covers them. So a node that has all blocks derives them, by applying the
// blocks to an empty state. A pruned node takes what a majority agrees on. If fewer nodes have it,
// and they agree, it takes their copy as unconfirmed: it serves that, but is no witness for it.
#pragma once

#include "upkeep/holes/needs.hpp"

namespace paxledger::upkeep {

// Precondition: can_derive(). Errors: io, disk_full; damaged or pruned, for a block.
Task<Outcome> derive_index(Context& context, const Need& need);

// Fetches at most one segment. Errors: io, disk_full; unverified.
Task<Outcome> fetch_index(Context& context, Peers& peers, const Need& need);

struct FetchedIndex {
  std::optional<history::Table> table;
  bool is_confirmed = false;
  Outcome failure = Outcome::waiting;  // It tells why there is no table.
};
// Gets the highest blocks of the range that peers have in one segment, and stores nothing.
// Errors: io.
Task<FetchedIndex> download_index(Context& context, Peers& peers, HeightRange heights);

}  // namespace paxledger::upkeep
