// Reads blocks from a node.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "client/transport/client.hpp"
#include "core/kv/commands/outcome.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::client {

// The outcome of each command of a block, or nothing if they are unknown.
using Outcomes = std::optional<std::vector<kv::Outcome>>;
using BlockSink = std::function<Result<void>(const ledger::Block&, const Outcomes&)>;

// Decodes the outcomes of the page's block at `index`, which has `count` commands.
// Errors: damaged.
[[nodiscard]] Result<Outcomes> outcomes_of(const wire::ChainReply& page, std::size_t index,
                                           std::size_t count);

// A node to read the chain from.
struct ChainSource {
  CallOptions call;
  bool is_confirmed =
      true;  // by a majority: the chain has every write that was acknowledged before
};
// Finds a node whose chain a majority confirms. A node that `call` names is taken even without
// that. Errors: those of a linearizable read, if `call` names no node.
void find_chain_source(Client& client, const CallOptions& call,
                       std::function<void(Result<ChainSource>)> done);
[[nodiscard]] Result<ChainSource> find_chain_source(Client& client, const CallOptions& call);

// Passes the blocks `first` … `last` of a node to `sink`, in order. The first error of `sink` ends
// it. Errors: bad_request (the node has no such block), pruned, damaged, those of the call.
[[nodiscard]] Result<void> read_blocks(Client& client, const CallOptions& call, Height first,
                                       Height last, const BlockSink& sink);

// Returns the height of the node's oldest block that is not pruned. Errors: those of the call.
[[nodiscard]] Result<Height> read_first_height(Client& client, const CallOptions& call);

// Returns the height of the node's chain. Errors: those of the call.
[[nodiscard]] Result<Height> read_height(Client& client, const CallOptions& call);

}  // namespace paxledger::client
