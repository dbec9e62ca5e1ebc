#include "core/ledger/chain.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::ledger {

Block Chain::extend(SharedBytes ops, const std::vector<std::string_view>& commands,
                    const Proposal& proposal, std::uint8_t work_bits, std::uint64_t nonce,
                    const std::optional<Digest>& root) {
  invariant(commands.size() <= UINT32_MAX, "a block's commands are counted in 32 bits");
  Block block;
  BlockHeader& header = block.header;
  header.work_bits = std::min(work_bits, kWorkBitsMax);
  header.op_count = static_cast<std::uint32_t>(commands.size());
  header.height = height_.next();
  header.proposal = proposal;
  header.previous = hash_;
  header.ops_root = root ? *root : ops_root(commands);
  // A chosen batch always becomes a block, and every block must pass decode_block. So replace a
  // nonce that does not do the work.
  header.nonce = has_work(header.ops_root, nonce, header.work_bits)
                     ? nonce
                     : find_work(header.ops_root, header.work_bits);
  block.hash = hash_header(header);
  block.ops = std::move(ops);

  height_ = header.height;
  hash_ = block.hash;
  return block;
}

Result<void> Chain::append(const Block& block) {
  const BlockHeader& header = block.header;
  const std::string name = "block " + std::to_string(header.height.value());
  if (header.height != height_.next()) {
    return Error{ErrorCode::damaged,
                 name + ": expected height " + std::to_string(height_.next().value())};
  }
  if (header.previous != hash_) {
    return Error{ErrorCode::damaged, name + ": links to " + header.previous.hex() +
                                         ", the block before has hash " + hash_.hex()};
  }
  height_ = header.height;
  hash_ = block.hash;
  return {};
}

}  // namespace paxledger::ledger
