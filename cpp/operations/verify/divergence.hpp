// Finds nodes whose chains tell different histories.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace paxledger::verify {

// A chain that is intact in itself.
struct ComparedChain {
  std::uint64_t height = 0;
  std::function<Result<std::string>(std::uint64_t height)> hash_at;  // from `first` to `height`
  std::uint64_t first = 1;  // the blocks below it are pruned
};

// The first block in which a chain differs from another one, of those that both have.
struct Divergence {
  std::size_t other = 0;
  std::uint64_t height = 0;
  std::string hash;
  std::string other_hash;
};

// Returns for each chain its divergence, if it has one. A chain with which a majority of `nodes`
// agrees is right, and has none. A chain that ends before two others part agrees with neither.
// Errors: those of hash_at.
[[nodiscard]] Result<std::vector<std::optional<Divergence>>> find_divergences(
    const std::vector<ComparedChain>& chains, std::size_t nodes);

}  // namespace paxledger::verify
