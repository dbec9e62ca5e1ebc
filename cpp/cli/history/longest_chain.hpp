// Finds the node whose blocks reach back the furthest.
#pragma once

#include "cli/connection.hpp"

namespace paxledger::cli {

struct LongestChain {
  client::CallOptions call;
  Height first;
  Height last;  // it has every write that was acknowledged before
};

// Among the nodes that are ready. Errors: those of a linearizable read.
[[nodiscard]] Result<LongestChain> find_longest_chain(Connection& connection);

}  // namespace paxledger::cli
