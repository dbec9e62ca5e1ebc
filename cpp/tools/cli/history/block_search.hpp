// Finds the block of a moment, by bisection.
#pragma once

#include "client/transport/client.hpp"

namespace paxledger::cli {

// Returns the first block from `first` to `last` that has something later than the moment, or the
// height after `last`. Precondition: the moment is not the present. Errors: pruned, those of a
// read.
[[nodiscard]] Result<Height> first_block_after(client::Client& client,
                                               const client::CallOptions& call,
                                               const kv::Moment& moment, Height first, Height last);

}  // namespace paxledger::cli
