// Writes a base (disk/history/base.hpp): before blocks are pruned, after a copy, and after damage.
//
// The index tells which keys existed at its height, and with which revisions. Most values are in
// the present state, in the blocks or in the base before. The builder asks its peers for the
// others, and takes what a majority agrees on. A value from fewer holders is marked unconfirmed.
// A value that no peer can read either may still be rescued (value_rescue.hpp).
#pragma once

#include "disk/upkeep/repair/needs.hpp"

namespace paxledger::upkeep {

// The old base stays until the new one is durable. Errors: io, disk_full; damaged or pruned, if the
// index lacks a part; repairing, if a value needs both a silent peer and a file that this base
// would let the node remove.
Task<Outcome> build_base(Context& context, Peers& peers, Height height);

}  // namespace paxledger::upkeep
