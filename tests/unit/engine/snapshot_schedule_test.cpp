#include "core/engine/checkpoints/snapshot_schedule.hpp"

#include <gtest/gtest.h>

#include "unit/engine/engine_fixture.hpp"

namespace paxledger::engine {
namespace {

// The bytes of blocks after which a snapshot of a state of `data_bytes` is due, to a hundred.
std::uint64_t interval_for(std::size_t data_bytes, std::uint64_t last = 500,
                           std::uint64_t kept_bytes_max = UINT64_MAX) {
  AppliedState applied(kCluster);
  const_cast<kv::StateMachine&>(applied.store()).put_state("k", std::string(data_bytes, 'v'));
  const SnapshotSchedule schedule(Height(0), last, 10'000, kept_bytes_max);
  StateCopy verified;
  verified.record.checkpoint.height = Height(1);
  while (!schedule.is_due(verified, applied)) verified.history_bytes += 100;
  return verified.history_bytes - last;
}

TEST(SnapshotSchedule, WeighsTheDiskAgainstTheTimeOfAStart) {
  EXPECT_EQ(interval_for(1000), 10'000U) << "one checkpoint at least";
  EXPECT_EQ(interval_for(20'000), 40'100U) << "twice the state";
  EXPECT_EQ(interval_for(20'000, 0), 10'000U) << "the first one, or one that replaces a lost one";
  EXPECT_EQ(interval_for(100'000), 80'000U) << "eight checkpoints at most";
  EXPECT_EQ(interval_for(900'000), 450'100U) << "but half of the state";
  EXPECT_EQ(interval_for(900'000, 0), 300'100U) << "a third, if none exists";
}

TEST(SnapshotSchedule, FitsTwoSnapshotsIntoTheRetention) {
  EXPECT_EQ(interval_for(100'000, 500, 190'000), 80'000U) << "as without a retention";
  EXPECT_EQ(interval_for(100'000, 500, 130'000), 50'000U);
  EXPECT_EQ(interval_for(900'000, 500, 830'000), 400'000U);
  EXPECT_EQ(interval_for(20'000, 500, 1), 10'000U) << "one checkpoint at least";
  EXPECT_EQ(interval_for(900'000, 500, 1), 300'100U) << "and a third of the state";
}

}  // namespace
}  // namespace paxledger::engine
