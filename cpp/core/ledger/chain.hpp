// The head of the hash chain, and the checks for appending a block.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/state_hasher.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::ledger {

// Invariant: hash() is the hash of block height(), or genesis at height 0.
class Chain {
 public:
  explicit Chain(ClusterId cluster) : hash_(genesis(cluster)) {}
  // Continues after a snapshot.
  Chain(Height height, const Digest& hash) : height_(height), hash_(hash) {}

  [[nodiscard]] Height height() const { return height_; }
  [[nodiscard]] const Digest& hash() const { return hash_; }

  // Appends the block of the commands that were chosen next. Every node derives the same block.
  // `root` is their ops_root(), if the caller has it already.
  Block extend(SharedBytes ops, const std::vector<std::string_view>& commands,
               const Proposal& proposal, std::uint8_t work_bits, std::uint64_t nonce,
               const std::optional<Digest>& root = {});

  // Appends a block from a file or a peer, if its height and previous hash fit the head.
  // Precondition: the block came from decode_block. Errors: damaged; the chain is unchanged.
  Result<void> append(const Block& block);

  void hash_into(StateHasher& hasher) const {
    const auto& [height, hash] = *this;
    hasher.add(height, hash);
  }

 private:
  Height height_;
  Digest hash_;
};

}  // namespace paxledger::ledger
