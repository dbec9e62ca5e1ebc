// member move: gives nodes new addresses.
//
// If the cluster serves, at its old addresses or its new ones, the command changes the replicated
// list. Otherwise it notes the move on this machine, and the node publishes it once a majority is
// back (servers/node/peers/address_keeper.hpp).
#pragma once

#include "tools/cli/commands.hpp"

namespace paxledger::cli {

void add_move_command(CommandLine& line);

}  // namespace paxledger::cli
