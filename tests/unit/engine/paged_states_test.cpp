#include "engine/paged_states.hpp"

#include <gtest/gtest.h>

#include <string>

namespace paxledger::engine {
namespace {

class KeptStates : public testing::Test {
 protected:
  // Reads a page of the state after `height` blocks, and lets a millisecond pass.
  void read(std::uint64_t height, bool is_first_page) {
    const StateCopy copy{{{.height = Height(height)}, {}}, tree_, height * block_bytes_};
    now_ = now_ + std::chrono::milliseconds(1);
    states_.expire(now_, released_);
    states_.keep(copy, is_first_page, now_, released_);
  }
  [[nodiscard]] bool has(std::uint64_t height) const {
    return states_.find(Height(height)) != nullptr;
  }

  kv::Tree tree_;
  std::uint64_t block_bytes_ = 100;
  Instant now_;
  PagedStates states_;
  std::vector<kv::Tree> released_;
};

TEST_F(KeptStates, OutlastHoursOfPaging) {
  for (int page = 0; page < 2000; ++page) {
    read(1, page == 0);
    now_ = now_ + std::chrono::seconds(9);
  }
  EXPECT_TRUE(released_.empty());
}

TEST_F(KeptStates, OfALongScanOutlastAFloodOfShortOnes) {
  read(1, false);
  for (std::uint64_t height = 2; height < 1000; ++height) read(height, true);
  EXPECT_TRUE(has(1));
  EXPECT_EQ(released_.size(), 998 - PagedStates::kStatesMax);
  for (std::uint64_t i = 0; i < PagedStates::kStatesMax; ++i) read(1000 + i, false);
  EXPECT_FALSE(has(1));
}

TEST_F(KeptStates, NeedBoundedMemory) {
  tree_.write("key", std::string(PagedStates::kSpareBytes / 4, 'v'), Revision(1));
  block_bytes_ = PagedStates::kSpareBytes;  // so every state differs from the others in everything
  for (std::uint64_t height = 1; height <= 6; ++height) read(height, false);
  EXPECT_TRUE(has(1));
  read(7, false);
  EXPECT_FALSE(has(1));
  EXPECT_TRUE(has(2));
}

}  // namespace
}  // namespace paxledger::engine
