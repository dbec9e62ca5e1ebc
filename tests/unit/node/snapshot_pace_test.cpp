#include "upkeep/chores/snapshot_pace.hpp"

#include <gtest/gtest.h>

#include "storage/snapshots/snapshot_file.hpp"

namespace paxledger::upkeep {
namespace {

TEST(SnapshotPace, BoundsTheTimeAndTheBlocksDuringASnapshot) {
  constexpr std::uint64_t kSize = 300'000'000;
  for (const std::uint64_t bytes_per_us : {0U, 3U, 30U, 100U}) {
    for (const bool is_signer_busy : {false, true}) {
      std::uint64_t us = 0;
      for (std::uint64_t written = 0; written < kSize; written += storage::kSnapshotPieceBytes) {
        const auto pause = snapshot_pause(written, bytes_per_us * us, us, is_signer_busy);
        us += static_cast<std::uint64_t>(pause.count());
      }
      EXPECT_LT(us, 30'000'000U);
      EXPECT_LT(bytes_per_us * us, kSize / 3);
      EXPECT_TRUE(us > 20'000'000 || bytes_per_us * us > kSize / 5) << "faster than necessary";
    }
  }
}

}  // namespace
}  // namespace paxledger::upkeep
