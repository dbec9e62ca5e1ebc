#include "operations/verify/divergence.hpp"

#include <algorithm>

#include "base/try.hpp"

namespace paxledger::verify {
namespace {

// Returns the first block that differs, or nothing if one chain is the beginning of the other. A
// hash covers all blocks before it, so a binary search finds the block.
Result<std::optional<Divergence>> compare(const std::vector<ComparedChain>& chains, std::size_t a,
                                          std::size_t b) {
  std::optional<Divergence> found;
  std::uint64_t same = std::max(chains[a].first, chains[b].first) - 1;
  std::uint64_t different = std::min(chains[a].height, chains[b].height) + 1;
  for (std::uint64_t at = different - 1; at > same; at = same + (different - same) / 2) {
    ASSIGN_OR_RETURN(hash, chains[a].hash_at(at));
    ASSIGN_OR_RETURN(other_hash, chains[b].hash_at(at));
    if (hash == other_hash) {
      same = at;
    } else {
      different = at;
      found = Divergence{b, at, hash, other_hash};
    }
  }
  return found;
}

}  // namespace

Result<std::vector<std::optional<Divergence>>> find_divergences(
    const std::vector<ComparedChain>& chains, std::size_t nodes) {
  const std::size_t count = chains.size();
  std::vector<std::vector<std::optional<Divergence>>> conflicts(count);
  for (std::size_t a = 0; a < count; ++a) {
    for (std::size_t b = 0; b < count; ++b) {
      ASSIGN_OR_RETURN(conflict, a == b ? std::optional<Divergence>() : compare(chains, a, b));
      conflicts[a].push_back(std::move(conflict));
    }
  }
  std::vector<std::optional<Divergence>> found(count);
  for (std::size_t a = 0; a < count; ++a) {
    // Two chains agree if they conflict with exactly the same other chains.
    std::size_t votes = 0;
    for (std::size_t b = 0; b < count; ++b) {
      const bool agrees =
          !conflicts[a][b] &&
          std::equal(conflicts[a].begin(), conflicts[a].end(), conflicts[b].begin(),
                     [](const auto& x, const auto& y) { return x.has_value() == y.has_value(); });
      votes += agrees ? 1 : 0;
    }
    if (2 * votes > nodes) continue;
    const auto conflict = std::find_if(conflicts[a].begin(), conflicts[a].end(),
                                       [](const auto& each) { return each.has_value(); });
    if (conflict != conflicts[a].end()) found[a] = *conflict;
  }
  return found;
}

}  // namespace paxledger::verify
