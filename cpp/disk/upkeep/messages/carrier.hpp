// Lets the pin rise, so that old blocks can go. Only the leader does this work.
//
// A node says in its Holdings when the pin holds back blocks that it would prune, or that `prune`
// wants to. A *pass* then has two phases:
//
//  1. It has the finished messages in those blocks dropped (kv::DropFinished).
//  2. It has the others copied to new blocks (kv::Carry), as far as carry_plan.hpp says.
//
// One command is under way at a time. Both commands check the state again when they are applied, so
// one that comes late or twice does no harm, and a pass may end anywhere. It leaves out what it
// cannot read. Nothing here removes a block: each node's pruner does that, once its pins allow.
#pragma once

#include "disk/upkeep/peers/peers.hpp"

namespace paxledger::upkeep {

Task<> free_pinned_blocks(Context& context, const Peers& peers);

}  // namespace paxledger::upkeep
