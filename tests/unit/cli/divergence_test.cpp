#include "operations/verify/divergence.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace paxledger::verify {
namespace {

// A chain that tells another history than "a" from block `parts_at` on. Like a real hash, that of a
// block names the whole history up to it.
ComparedChain chain(std::uint64_t height, char history = 'a', std::uint64_t parts_at = UINT64_MAX) {
  return {height, [=](std::uint64_t at) {
            return Result<std::string>((at >= parts_at ? history : 'a') + std::to_string(at));
          }};
}

// The height at which each chain diverges; 0: it does not.
std::vector<std::uint64_t> heights(const std::vector<ComparedChain>& chains) {
  std::vector<std::uint64_t> heights;
  const auto divergences = find_divergences(chains, chains.size());
  for (const auto& found : *divergences) {
    heights.push_back(found ? found->height : 0);
  }
  return heights;
}

using Heights = std::vector<std::uint64_t>;

TEST(Divergence, ChainsOfOneHistoryMayHaveDifferentHeights) {
  EXPECT_EQ(heights({chain(7), chain(100), chain(0), chain(100), chain(99)}), Heights(5, 0));
}

TEST(Divergence, TheMajorityIsRight) {
  EXPECT_EQ(heights({chain(100), chain(110, 'b', 57), chain(90)}), (Heights{0, 57, 0}));
  EXPECT_EQ(heights({chain(100), chain(110, 'b', 57)}), (Heights{57, 57}));
}

TEST(Divergence, AChainThatEndsBeforeOthersPartSupportsNeither) {
  for (const std::uint64_t lagging : {0u, 3u, 56u}) {
    EXPECT_EQ(heights({chain(lagging), chain(900), chain(1000, 'b', 57)}), (Heights{0, 57, 57}));
  }
}

TEST(Divergence, PrunedBlocksAreNotCompared) {
  ComparedChain pruned = chain(100, 'b', 20);
  pruned.first = 60;
  EXPECT_EQ(heights({chain(90), pruned}), (Heights{60, 60}));
  EXPECT_EQ(heights({chain(50), pruned}), (Heights{0, 0}));
}

TEST(Divergence, IsFoundAtEveryHeight) {
  for (std::uint64_t at = 1; at <= 33; ++at) {
    EXPECT_EQ(heights({chain(33), chain(40, 'b', at)}), (Heights{at, at}));
  }
}

}  // namespace
}  // namespace paxledger::verify
