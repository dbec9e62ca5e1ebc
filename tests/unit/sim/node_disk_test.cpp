// What a simulated node finds on its disk when it starts, whatever befell the disk.
#include "sim/disk/node_disk.hpp"

#include "unit/sim/disk_life.hpp"

namespace paxledger::sim {
namespace {

// --- what is kept -------------------------------------------------------------------------------

TEST(NodeDisk, KeepsWhatItReportedAsDurableThroughAPowerLoss) {
  DiskLife life;
  life.write(2, 100);
  life.complete();
  life.write(2, 100);  // never completed
  life.disk.crash(nullptr);
  ASSERT_TRUE(life.start());
  EXPECT_EQ(life.last->durable.accepted.size(), 2u);
  EXPECT_EQ(life.disk.identity().incarnation, kFirstIncarnation);
  expect_no_violations(life);
}

TEST(NodeDisk, WritesPendingWritesAsOneBatchWithOneSync) {
  DiskLife life;
  life.write(1, 10);
  life.complete();  // the spare segment is prepared meanwhile
  life.write(1, 10);
  life.complete();
  const std::uint64_t before = life.disk.disk().operations();
  for (int i = 0; i < 5; ++i) life.write(1, 10);
  const auto done = life.disk.complete_writes(5);
  EXPECT_EQ(done.size(), 5u);
  EXPECT_EQ(life.disk.disk().operations() - before, 2u) << "one write and one sync";
}

TEST(NodeDisk, ForgetsSegmentsThatSyncedBlocksCover) {
  DiskLife life;
  for (int i = 0; i < 60; ++i) {
    life.write(1, 600);
    life.complete();
    life.decide(100);
  }
  EXPECT_EQ(life.disk.trimmed(), Slot(0));
  life.disk.sync_blocks();
  EXPECT_GT(life.disk.trimmed(), Slot(30));
  life.disk.crash(nullptr);
  ASSERT_TRUE(life.start());
  EXPECT_EQ(life.last->log_complete_above, life.disk.trimmed());
  EXPECT_EQ(life.last->applied.height(), Height(60));
  expect_no_violations(life);
}

TEST(NodeDisk, LosesAtAPowerLossTheBlocksThatWereNotSyncedAndKeepsThemWhenOnlyTheProcessEnds) {
  for (const bool power : {true, false}) {
    DiskLife life({8192, 1 << 20});
    for (int i = 0; i < 5; ++i) life.decide(100);
    life.disk.sync_blocks();
    for (int i = 0; i < 5; ++i) life.decide(100);
    life.write(0, 0);
    life.complete();  // the blocks are in the file, not on the disk
    power ? life.disk.crash(nullptr) : life.disk.kill(nullptr);
    ASSERT_TRUE(life.start());
    EXPECT_EQ(life.last->applied.height(), Height(power ? 5 : 10));
    expect_no_violations(life);
  }
}

// The second block file rots and heals. Then a file loses its end without a fault that the checker
// knows, as it does between two steps of a repair, and the node notices that before it ends.
TEST(NodeDisk, ExcusesAGapOnlyWhereAFaultHasDamagedTheBlocks) {
  for (const std::size_t cut : {1U, 2U}) {
    DiskLife life({8192, 1000});
    for (int i = 0; i < 30; ++i) life.decide(100);
    life.disk.sync_blocks();
    SimulatedDisk& disk = life.disk.disk();
    std::vector<std::string> files = disk.paths();
    std::erase_if(files, [](const std::string& path) { return !path.ends_with(".blocks"); });
    const Rot flip{Rot::Kind::flipped, files.at(1), 200};
    life.disk.suffer(flip);
    life.disk.suffer(flip);
    life.disk.forget_healed_rot();

    disk.overwrite(files.at(cut), disk.content(files[cut]).substr(0, 500));
    for (Height height(1); height <= Height(30); height = height.next()) {
      (void)life.disk.load(height, 0);
    }
    life.disk.kill(nullptr);
    ASSERT_TRUE(life.start());
    ASSERT_NE(life.last->damage, "");
    EXPECT_EQ(life.violations().empty(), cut == 1);
  }
}

// --- crashes anywhere ---------------------------------------------------------------------------

TEST(NodeDisk, KeepsEveryPromiseThroughThousandsOfCrashesAnywhere) {
  std::uint64_t restarts = 0;
  std::uint64_t trimmed = 0;
  std::uint64_t torn = 0;
  std::uint64_t unreported = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    Prng random(Seed{seed});
    DiskLife life({random.between(16, 40) * 512, random.between(600, 20'000)});
    for (int lives = 0; lives < 12; ++lives) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", life " + std::to_string(lives));
      life.work(random, random.below(60));
      const std::size_t known = life.disk.durable().accepted.size();
      random.chance(1, 3) ? life.disk.kill(&random) : life.disk.crash(&random);
      ASSERT_TRUE(life.start()) << life.refusal;
      ++restarts;
      trimmed += life.last->log_complete_above > Slot(0) ? 1 : 0;
      unreported += life.disk.durable().accepted.size() > known ? 1 : 0;
      for (const auto& notice : life.disk.notices()) {
        torn += notice.text.find("not completely written") != std::string::npos ? 1 : 0;
      }
      expect_no_violations(life);
      if (testing::Test::HasFailure()) return;
    }
  }
  // All of it happens, or the test proves little.
  EXPECT_EQ(restarts, 3600u);
  EXPECT_GT(trimmed, 300u);
  EXPECT_GT(torn, 100u);
  EXPECT_GT(unreported, 100u);
}

// --- disks that refuse --------------------------------------------------------------------------

TEST(NodeDisk, EndsTheNodeAtTheFirstFailedSyncOrWriteAndLosesNothing) {
  for (const bool sync : {true, false}) {
    for (const char* part : {"/log/", "/blocks/"}) {
      SCOPED_TRACE(std::string(sync ? "sync " : "write ") + part);
      DiskLife life;
      life.write(2, 50);
      life.complete();
      life.decide(100);
      sync ? life.disk.disk().fail_sync_of(part) : life.disk.disk().fail_write_of(part);
      life.write(2, 50);
      const auto done = life.disk.complete_writes(1);
      life.disk.sync_blocks();
      ASSERT_TRUE(life.disk.failure());
      EXPECT_NE(life.disk.failure()->message.find(part), std::string::npos);
      EXPECT_EQ(done.empty(), std::string(part) == "/log/" || !sync)
          << "a failed write is reported";
      life.write(1, 50);
      EXPECT_TRUE(life.disk.complete_writes(1).empty()) << "nothing is tried again";
      life.disk.kill(nullptr);
      ASSERT_TRUE(life.start());
      // And the power goes, which shows what the start has made durable.
      life.disk.crash(nullptr);
      ASSERT_TRUE(life.start());
      expect_no_violations(life);
    }
  }
}

TEST(NodeDisk, KeepsWhatFindsNoRoomUntilThereIsSome) {
  DiskLife life;
  life.write(1, 50);
  life.complete();
  SimulatedDisk& disk = life.disk.disk();
  disk.limit_bytes(disk.bytes_used() + 100);
  for (int i = 0; i < 40 && !life.disk.full(); ++i) {
    life.write(1, 500);
    life.complete();
  }
  ASSERT_TRUE(life.disk.full());
  EXPECT_FALSE(life.disk.failure());
  disk.limit_bytes(UINT64_MAX);
  while (life.disk.full() || life.disk.writing()) life.disk.complete_writes(1);
  life.disk.crash(nullptr);
  ASSERT_TRUE(life.start());
  expect_no_violations(life);
}

// --- what is lost -------------------------------------------------------------------------------

TEST(NodeDisk, IsThatOfANewIncarnationAfterItWasLost) {
  DiskLife life;
  life.write(3, 50);
  life.complete();
  life.disk.crash(nullptr);
  life.disk.wipe();
  ASSERT_TRUE(life.start());
  EXPECT_NE(life.disk.identity().incarnation, kFirstIncarnation);
  EXPECT_EQ(life.last->applied.height(), Height(0));
  expect_no_violations(life);
}

// --- flipped bits -------------------------------------------------------------------------------

// A flipped bit is found, or changes nothing; and a verification and a start agree.
TEST(NodeDisk, FindsFlippedBitsBetweenCrashesAndWhileItRuns) {
  std::uint64_t found = 0;
  std::uint64_t refused_loads = 0;
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    Prng random(Seed{seed});
    DiskLife life({random.between(16, 40) * 512, random.between(600, 20'000)});
    for (int lives = 0; lives < 6; ++lives) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", life " + std::to_string(lives));
      life.work(random, random.below(60));
      for (std::uint64_t count = random.below(3); count > 0; --count) life.disk.flip_bit(random);
      life.work(random, random.below(20));
      const Height first(random.between(1, 20));
      refused_loads += life.disk.load(first, 10'000).ok() ? 0 : 1;
      random.chance(1, 3) ? life.disk.kill(&random) : life.disk.crash(&random);
      for (std::uint64_t count = random.below(3); count > 0; --count) life.disk.flip_bit(random);
      ASSERT_TRUE(life.start()) << life.refusal;
      found += life.last->damage.empty() ? 0 : 1;
      expect_no_violations(life);
      if (testing::Test::HasFailure()) return;
    }
  }
  EXPECT_GT(found, 500u);
  EXPECT_GT(refused_loads, 20u);
}

// --- the checks themselves ----------------------------------------------------------------------

bool is_violated(const DiskLife& life, const std::string& rule) {
  for (const std::string& text : life.violations()) {
    if (text.starts_with(rule + ":")) return true;
  }
  return false;
}

TEST(NodeDisk, IsCaughtWhenSyncedBlocksAreGone) {
  DiskLife life;
  for (int i = 0; i < 3; ++i) life.decide(100);
  life.disk.sync_blocks();
  life.disk.crash(nullptr);
  life.disk.disk().lose(life.disk.paths().blocks());
  ASSERT_TRUE(life.start());
  EXPECT_TRUE(is_violated(life, "regress"));
  EXPECT_TRUE(is_violated(life, "damage")) << "and the damage was not planted";
}

}  // namespace
}  // namespace paxledger::sim
