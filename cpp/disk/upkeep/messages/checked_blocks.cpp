#include "disk/upkeep/messages/checked_blocks.hpp"

#include <bit>

#include "base/try.hpp"
#include "core/kv/state_keys.hpp"
#include "core/ledger/merkle.hpp"
#include "disk/upkeep/messages/pages.hpp"

namespace paxledger::upkeep {
namespace {

// The root over the hashes of some blocks, as the state has it.
struct Anchor {
  HeightRange heights{kHeightMax, kHeightMax};
  Digest root;
};

// The last subtree of a summary covers the blocks just before its checkpoint. Returns the first
// such subtree that has no block below `first`.
Anchor find_anchor(const kv::Tree& summaries, Height first) {
  for (auto cursor = summaries.seek(kv::numbered_key(kv::kChainPrefix, first.value()));
       const auto entry = cursor.next();) {
    const std::uint64_t size = kv::number_of(entry->key);
    const Height begins(size - (std::uint64_t{1} << std::countr_zero(size)) + 1);
    if (begins < first) continue;
    ByteReader in(entry->value);
    in.bytes(static_cast<std::size_t>(std::popcount(size) - 1) * sizeof(Digest));
    return {{begins, Height(size)}, in.digest()};
  }
  return {};
}

Error not_of_chain(HeightRange heights) {
  return {ErrorCode::damaged,
          "the blocks " + heights.text() +
              " on its disk are not those of the chain; run `paxledger verify`"};
}

}  // namespace

CheckedBlocks::CheckedBlocks(Context& context, const kv::Tree& state)
    : context_(context), summaries_(entries_below(state, kv::kChainPrefix)) {}

const CheckedBlocks::Verdict* CheckedBlocks::verdict_on(Height height) const {
  const auto later = verdicts_.upper_bound(height);
  if (later == verdicts_.begin() || std::prev(later)->second.last < height) return nullptr;
  return &std::prev(later)->second;
}

Task<SharedBytes> CheckedBlocks::read(Height height) {
  if (verdict_on(height) == nullptr) {
    CO_ASSIGN_OR_RETURN(verdict, co_await prove_from(height));
    verdicts_.emplace(height, std::move(verdict));
  }
  CO_RETURN_IF_ERROR(verdict_on(height)->result);
  CO_ASSIGN_OR_RETURN(blocks, co_await read_from(height, 0));
  co_return blocks.front().ops;
}

// Returns at least one block. Decoding checks the `ops_root` of each.
Task<std::vector<ledger::Block>> CheckedBlocks::read_from(Height first, std::size_t bytes_max) {
  if (!context_.situation.leads) co_return Error{ErrorCode::no_quorum, "it no longer leads"};
  CO_ASSIGN_OR_RETURN(encoded, context_.blocks.read(first, bytes_max));
  const auto decode = [&]() -> Result<std::vector<ledger::Block>> {
    std::vector<ledger::Block> blocks;
    for (const SharedBytes& bytes : encoded) {
      auto block = ledger::decode_block(bytes);
      if (!block || block->header.height != first.plus(blocks.size())) break;
      blocks.push_back(std::move(*block));
    }
    if (blocks.empty()) return not_of_chain({first, first});
    return blocks;
  };
  auto blocks = co_await context_.run(Lane::messages, decode);
  if (!blocks && !encoded.empty()) CO_RETURN_IF_ERROR(context_.blocks.inspect(first));
  co_return blocks;
}

Task<CheckedBlocks::Verdict> CheckedBlocks::prove_from(Height first) {
  const Anchor anchor = find_anchor(summaries_, first);
  const std::size_t bytes_max = 4 * context_.options.message_bytes;
  ledger::MerkleFrontier covered;
  HeightRange walked{first, height_below(first)};
  Digest hash;  // of the last of those blocks
  const auto verdict = [&walked](bool is_right) {
    return Verdict{walked.last, is_right ? Result<void>() : not_of_chain(walked)};
  };
  while (walked.empty() || walked.last < context_.blocks.height()) {
    const Height next = walked.last.next();
    const auto blocks = co_await read_from(next, bytes_max);
    if (!blocks && (walked.empty() || blocks.error().code != ErrorCode::damaged))
      co_return blocks.error();
    if (!blocks) co_return verdict(true);
    for (const ledger::Block& block : *blocks) {
      if (!walked.empty() && block.header.previous != hash) {
        CO_RETURN_IF_ERROR(context_.blocks.inspect(walked.last));
        co_return verdict(false);
      }
      const Height height = block.header.height;
      if (const Verdict* const known = verdict_on(height)) co_return verdict(known->result.ok());
      walked.last = height;
      hash = block.hash;
      if (anchor.heights.contains(height)) covered.append(ledger::merkle_leaf(hash.view()));
      if (height == anchor.heights.last) co_return verdict(covered.root() == anchor.root);
    }
  }
  CO_ASSIGN_OR_RETURN(head, context_.blocks.trusted_hash(walked.last));
  co_return verdict(head == hash);
}

}  // namespace paxledger::upkeep
