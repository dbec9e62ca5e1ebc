#include "servers/mirror/early_pruner.hpp"

#include <gtest/gtest.h>

namespace paxledger::mirror {
namespace {

constexpr std::int64_t kMiB = 1 << 20;

// The node has 10,000 blocks, and its free space counts as low from 2,000 MiB above the stop.
NodeDisk disk_with(std::int64_t room_mib, std::int64_t history_mib) {
  NodeDisk disk;
  disk.status.mirror_disk = {.reserve_bytes = 4000 * kMiB, .stop_bytes = 5000 * kMiB};
  disk.status.disk_free_bytes = static_cast<std::uint64_t>((5000 + room_mib) * kMiB);
  disk.status.history_bytes = static_cast<std::uint64_t>(history_mib * kMiB);
  disk.status.first_block = 1000;
  disk.status.height = 11'000;
  return disk;
}

TEST(EarlyHorizon, GivesUpOnlyWhatIsNeededAndAtMostHalf) {
  EXPECT_EQ(early_horizon(disk_with(1000, 40'000), 0), std::nullopt);
  EXPECT_EQ(early_horizon(disk_with(500, 40'000), 0), Height(1626));
  EXPECT_EQ(early_horizon(disk_with(500, 600), 0), Height(6001));
}

TEST(EarlyHorizon, MakesRoomForAListingThatWasRefused) {
  EXPECT_EQ(early_horizon(disk_with(3000, 40'000), 5000 * kMiB), Height(2251));
}

TEST(EarlyHorizon, KeepsAHistoryWhoseLossWouldNotHelp) {
  EXPECT_EQ(early_horizon(disk_with(-3001, 2000), 0), std::nullopt);
  EXPECT_EQ(early_horizon(disk_with(500, 200), 0), std::nullopt);
}

TEST(EarlyHorizon, PrunesIfThatJustLetsAStoppedMirrorFollow) {
  EXPECT_EQ(early_horizon(disk_with(-300, 200), 0), Height(6001));
}

}  // namespace
}  // namespace paxledger::mirror
