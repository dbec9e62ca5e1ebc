// Fills a hole in the blocks.
//
// Each block names the hash of the one before. So the filler walks backwards from a hash that the
// node trusts, and knows the right hash of a block before it sees the block. It takes each from the
// node's own files if it can, and else from a peer. A wrong block shows at once who sent it.
//
// What the walk has gathered becomes a new block file, which takes over those heights. Once the
// walk reaches the first block of a damaged file, the new file replaces that one.
#pragma once

#include "disk/upkeep/repair/needs.hpp"

namespace paxledger::upkeep {

// Writes at most one file, of at most 64 times Options::message_bytes. Errors: io, disk_full.
Task<Outcome> fill_blocks(Context& context, Peers& peers, const Need& need);

}  // namespace paxledger::upkeep
