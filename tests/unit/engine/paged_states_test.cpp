#include "core/engine/reads/paged_states.hpp"

#include <gtest/gtest.h>

#include <string>

namespace paxledger::engine {
namespace {

using Page = PagedStates::Page;

class KeptStates : public testing::Test {
 protected:
  // Reads a page of the state at a height, which is `tree_` if it is new. A millisecond passes.
  void read(std::uint64_t height, Page page) {
    now_ = now_ + std::chrono::milliseconds(1);
    states_.expire(now_, released_);
    const StateCopy* const kept = states_.find(Height(height));
    const StateCopy copy{{{.height = Height(height)}, {}}, tree_};
    states_.keep(kept != nullptr ? *kept : copy, page, now_, released_);
  }
  [[nodiscard]] bool has(std::uint64_t height) const {
    return states_.find(Height(height)) != nullptr;
  }

  kv::Tree tree_;
  Instant now_;
  PagedStates states_;
  std::vector<kv::Tree> released_;
};

TEST_F(KeptStates, OutlastHoursOfPaging) {
  for (int page = 0; page < 2000; ++page) {
    read(1, Page::middle);
    now_ = now_ + std::chrono::seconds(9);
  }
  EXPECT_TRUE(released_.empty());
}

TEST_F(KeptStates, OfALongScanOutlastAFloodOfShortOnes) {
  read(1, Page::middle);
  read(1, Page::first);
  for (std::uint64_t height = 2; height < 1000; ++height) {
    for (const Page page : {Page::first, Page::middle, Page::last}) read(height, page);
  }
  EXPECT_TRUE(has(1));
  EXPECT_EQ(released_.size(), 998 - PagedStates::kStatesMax);
  for (std::uint64_t i = 0; i < PagedStates::kStatesMax; ++i) read(1000 + i, Page::middle);
  EXPECT_FALSE(has(1));
}

TEST_F(KeptStates, GiveUpTheLongScanLastToBoundTheirMemory) {
  const std::string value(PagedStates::kSpareBytes / 4, 'v');
  const auto overwrite_and_read = [&](std::uint64_t height, Page page) {
    tree_.write("key", value, Revision(height));
    read(height, page);
  };
  overwrite_and_read(1, Page::middle);
  for (std::uint64_t height = 2; height <= 8; ++height) overwrite_and_read(height, Page::first);
  EXPECT_TRUE(has(1));
  EXPECT_FALSE(has(2));
  for (std::uint64_t height = 9; height <= 15; ++height) overwrite_and_read(height, Page::middle);
  EXPECT_FALSE(has(1));
  EXPECT_TRUE(has(15));
}

TEST_F(KeptStates, CountTheCopiedPathsOfSmallWrites) {
  constexpr std::size_t kDepth = 1000;
  const auto key = [](std::size_t group, std::size_t depth) {
    return std::to_string(group) + std::string(depth, 'k');
  };
  for (std::size_t i = 0; i < 40 * kDepth; ++i) tree_.write(key(i % 40, i / 40), "", Revision(1));
  for (std::uint64_t height = 1; height <= PagedStates::kStatesMax; ++height) {
    for (std::size_t i = 0; i < 40; ++i) tree_.write(key(i, kDepth), "", Revision(height));
    read(height, Page::first);
  }
  EXPECT_FALSE(has(1));
}

}  // namespace
}  // namespace paxledger::engine
