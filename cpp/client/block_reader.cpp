#include "client/block_reader.hpp"

#include <string>

namespace paxledger::client {
namespace {

// The greatest height that the client protocol allows.
constexpr Height kHeightMax((std::uint64_t{1} << 62) - 1);

}  // namespace

Result<void> read_blocks(Client& client, const CallOptions& call, Height first, Height last,
                         const BlockSink& sink) {
  while (first <= last) {
    const auto page = client.chain(first, call).get();
    if (!page) return page.error();
    if (page->first != first || page->blocks.empty()) {
      return Error{ErrorCode::bad_request, "the node has no block " +
                                               std::to_string(first.value()) + "; its height is " +
                                               std::to_string(page->head.value())};
    }
    for (const SharedBytes& bytes : page->blocks) {
      const auto block = ledger::decode_block(bytes);
      if (!block) return block.error();
      if (block->header.height != first) {
        return Error{ErrorCode::damaged, "the node answered block " +
                                             std::to_string(block->header.height.value()) +
                                             " instead of " + std::to_string(first.value())};
      }
      if (auto taken = sink(*block); !taken) return taken;
      first = first.next();
      if (first > last) break;
    }
  }
  return {};
}

Result<Height> read_first_height(Client& client, const CallOptions& call) {
  const auto page = client.chain(Height(0), call).get();
  if (!page) return page.error();
  return page->first;
}

Result<Height> read_height(Client& client, const CallOptions& call) {
  // A page above every chain has no blocks, but the height.
  const auto page = client.chain(kHeightMax, call).get();
  if (!page) return page.error();
  return page->head;
}

}  // namespace paxledger::client
