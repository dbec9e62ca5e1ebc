// Finds the node whose blocks reach back the furthest.
#pragma once

#include "tools/cli/connection.hpp"

namespace paxledger::cli {

struct LongestChain {
  client::CallOptions call;
  Height first;
  Height last;  // it has every write that was acknowledged before
};

// Only nodes that are ready count. Errors: those of a linearizable read.
[[nodiscard]] Result<LongestChain> find_longest_chain(Connection& connection);

// Returns where the blocks of a node begin, also if the first one is in a hole.
[[nodiscard]] Result<Height> find_first_height(client::Client& client,
                                               const client::CallOptions& call);

}  // namespace paxledger::cli
