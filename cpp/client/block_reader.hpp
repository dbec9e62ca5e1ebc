// Reads blocks from a node.
#pragma once

#include <functional>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "client/client.hpp"
#include "ledger/block.hpp"

namespace paxledger::client {

using BlockSink = std::function<Result<void>(const ledger::Block&)>;

// Passes the blocks `first` … `last` of a node to `sink`, in order. The first error of `sink` ends
// it. Errors: bad_request (the node has no such block), pruned, damaged, those of the call.
[[nodiscard]] Result<void> read_blocks(Client& client, const CallOptions& call, Height first,
                                       Height last, const BlockSink& sink);

// The height of the node's oldest block that is not pruned. Errors: those of the call.
[[nodiscard]] Result<Height> read_first_height(Client& client, const CallOptions& call);

// The height of the node's chain. Errors: those of the call.
[[nodiscard]] Result<Height> read_height(Client& client, const CallOptions& call);

}  // namespace paxledger::client
