#include "undo/quota.hpp"

#include <gtest/gtest.h>

namespace paxledger::undo {
namespace {

constexpr std::uint64_t kMiB = 1 << 20;

TEST(Quota, AnEntryTakesItsShareOfWholePages) {
  EXPECT_EQ(stored_bytes(20, 0), 4096U / 36);
  EXPECT_EQ(stored_bytes(20, 1300), 2048U);
  EXPECT_EQ(stored_bytes(20, 2100), 4096U);
  EXPECT_EQ(stored_bytes(20, 5000), 6144U);
}

TEST(Quota, AnUndoLeavesATwentiethToOtherClients) {
  const Space space{.file = 900 * kMiB, .in_use = 900 * kMiB, .quota = 1000 * kMiB};
  EXPECT_TRUE(space.has_room_for_undo(50 * kMiB));
  EXPECT_FALSE(space.has_room_for_undo(51 * kMiB));
}

TEST(Quota, FreePagesCountUnlessTheFileIsAtTheQuota) {
  Space space{.file = 990 * kMiB, .in_use = 100 * kMiB, .quota = 1000 * kMiB};
  EXPECT_TRUE(space.has_room_for_undo(800 * kMiB));
  space.file = 999 * kMiB;
  EXPECT_FALSE(space.has_room_for_undo(kMiB));
  EXPECT_TRUE(space.has_room_for_undo(4096));
}

}  // namespace
}  // namespace paxledger::undo
