#include <future>

#include "base/os/task_thread.hpp"
#include "unit/storage/snapshot_fixture.hpp"

namespace paxledger::storage {
namespace {

TEST(Snapshots, StartAppliesOnlyLaterBlocksAndServesAll) {
  for (std::uint64_t height = 20; height <= 45; ++height) {
    SnapshotNode node(45, {height});
    node.disk.fail_reads_of(block_path(1));
    ASSERT_TRUE(node.start());
    EXPECT_EQ(node.from, height);
    EXPECT_EQ(node.applied, 45U);
    node.disk.fail_no_more();
    node.append_through(60);
    for (std::uint64_t at = 1; at <= 60; ++at) {
      EXPECT_EQ(node.blocks().read(Height(at), 0)->at(0).view(),
                ledger::encode_block(SnapshotNode::chain()[at - 1]));
    }
  }
}

TEST(Snapshots, EveryFlippedByteAndEveryOtherLengthIsDamage) {
  SnapshotNode node(12, {5, 10});
  const std::string path = SnapshotNode::path(10);
  const std::string intact = node.disk.content(path);
  std::vector<std::string> contents{intact + '\0'};
  for (std::size_t at = 0; at < intact.size(); ++at) {
    contents.push_back(intact.substr(0, at));
    contents.emplace_back(intact)[at] ^= 0x10;
  }
  for (const std::string& content : contents) {
    node.disk.overwrite(path, content);
    ASSERT_EQ(check_snapshot(node.disk, path, Height(10)).error().code, ErrorCode::damaged);
  }
  EXPECT_FALSE(node.verifies());
}

TEST(Snapshots, StartFallsBackToTheOlderOneThenToGenesis) {
  SnapshotNode node(50, {20, 40});
  for (const std::uint64_t height : {40U, 20U}) {
    node.disk.flip(SnapshotNode::path(height), 300, 1);
    ASSERT_TRUE(node.start());
    EXPECT_EQ(node.from, height - 20);
    EXPECT_EQ(node.applied, 50U);
    EXPECT_EQ(node.storage->damage, "");
  }
  EXPECT_EQ(node.count("d/quarantine"), 2U);
}

TEST(Snapshots, OneOfAnotherHistoryIsNotUsed) {
  SnapshotNode node(50, {});
  ASSERT_TRUE(node.write(40, {}, Digest()));
  EXPECT_FALSE(node.verifies());
  ASSERT_TRUE(node.start());
  EXPECT_EQ(node.from, 0U);
  EXPECT_EQ(node.applied, 50U);
}

TEST(Snapshots, AFailedReadMovesNothing) {
  SnapshotNode node(50, {20, 40}, SnapshotNode::kPruneAll);
  ASSERT_TRUE(node.prune());
  const auto before = node.disk.paths();
  node.disk.fail_reads_of(SnapshotNode::path(40));
  ASSERT_TRUE(node.start());
  EXPECT_EQ(node.from, 20U);
  node.disk.fail_reads_of("snapshots");
  EXPECT_EQ(node.start().error().code, ErrorCode::io);
  EXPECT_EQ(node.disk.paths(), before);
}

TEST(Snapshots, WritingSurvivesEveryCrash) {
  crash_everywhere(
      [] { return std::make_unique<SnapshotNode>(30, std::vector<std::uint64_t>{10}); },
      [](SnapshotNode& node) { return node.write(25).ok(); },
      [](SnapshotNode& node, bool is_done) {
        EXPECT_TRUE(node.from == 25 || (node.from == 10 && !is_done));
        EXPECT_EQ(node.count("d/snapshots"), node.from == 25 ? 2U : 1U);
        EXPECT_EQ(node.count("d/quarantine"), 0U);
      });
}

TEST(Snapshots, AFullDiskLeavesNoFileAndCanBePruned) {
  SnapshotNode node(50, {30, 40}, SnapshotNode::kPruneAll);
  node.disk.limit_bytes(node.disk.bytes_used() + 300);
  EXPECT_EQ(node.write(50).error().code, ErrorCode::disk_full);
  EXPECT_EQ(node.count("d/snapshots"), 2U);
  node.disk.limit_bytes(node.disk.bytes_used());
  EXPECT_TRUE(node.prune());
  EXPECT_TRUE(node.write(50));
}

TEST(Snapshots, StoppingTheThreadAbandonsAnEndlessOne) {
  SnapshotNode node(5, {});
  std::promise<void> began;
  os::TaskThread thread(os::background_work("snapshots"));
  const Pace pace = [&thread] { return thread.sleep(std::chrono::milliseconds(1)); };
  thread.post([&] {
    began.set_value();
    EXPECT_FALSE(node.snapshots().write(
        Height(5), [] { return std::string("piece"); }, pace));
  });
  began.get_future().wait();
  thread.stop();
  EXPECT_EQ(node.count("d/snapshots"), 0U);
}

TEST(Snapshots, TheNewestTwoAndTheOneInUseAreKept) {
  SnapshotNode node(50, {10, 20, 30, 40});
  EXPECT_EQ(*node.snapshots().trim(Height(10)), Height(10));
  EXPECT_EQ(node.count("d/snapshots"), 3U);
  EXPECT_EQ(*node.snapshots().trim(Height(0)), Height(30));
  EXPECT_EQ(node.count("d/snapshots"), 2U);
  node.disk.lose(SnapshotNode::path(40));
  EXPECT_EQ(*node.snapshots().trim(Height(0)), Height(0));
}

TEST(Snapshots, ServingTellsAWrongRequestFromDamage) {
  SnapshotNode node(50, {20, 40});
  EXPECT_EQ(node.snapshots().read(Height(10), 236)->height, Height(40));
  EXPECT_EQ(node.snapshots().read(Height(40), 7)->offset, 0U);
  EXPECT_EQ(node.snapshots().read(Height(40), UINT64_MAX)->offset, 0U);
  node.disk.flip(SnapshotNode::path(40), 100, 1);
  EXPECT_EQ(node.snapshots().read(Height(40), 0).error().code, ErrorCode::damaged);
  EXPECT_EQ(node.snapshots().newest(), Height(20));
}

TEST(Snapshots, ATransferResumesAtItsFirstDamagedFrame) {
  SnapshotNode peer(80, {70});
  SnapshotNode node(0, {});
  ASSERT_TRUE(node.fetch(peer, 4));
  node.disk.flip(SnapshotNode::path(70, kPartialSuffix), 800, 1);
  ASSERT_TRUE(node.start());
  EXPECT_EQ(*node.fetch(peer), 3U) << "the first frame, the fourth, and the end";
  ASSERT_TRUE(node.start());
  EXPECT_EQ(node.disk.content(SnapshotNode::path(70)), peer.disk.content(SnapshotNode::path(70)));
}

TEST(Snapshots, OnlyTheNextIntactFrameIsStored) {
  SnapshotNode node(0, {});
  const auto next = [&](const SnapshotFrame& frame) {
    return node.snapshots().receive(frame)->next;
  };
  const auto first = SnapshotFrame::of(Height(7), 0, "piece");
  EXPECT_EQ(next(first), first.end());
  EXPECT_EQ(next(SnapshotFrame::of(Height(6), first.end(), "late")), 0U);
  EXPECT_EQ(next(SnapshotFrame::of(Height(7), 500, "early")), first.end());
  EXPECT_EQ(next({Height(7), first.end(), first.bytes}), first.end());
  EXPECT_EQ(next(SnapshotFrame::of(Height(8), 0, "newer")), first.end());
  EXPECT_EQ(node.count("d/snapshots"), 1U);
}

TEST(Snapshots, InstallingSurvivesEveryCrash) {
  SnapshotNode peer(80, {70});
  crash_everywhere(
      [] {
        return std::make_unique<SnapshotNode>(25, std::vector<std::uint64_t>{10, 20});
      },
      [&](SnapshotNode& node) { return node.fetch(peer) && node.start() && node.prune(); },
      [&](SnapshotNode& node, bool is_done) {
        EXPECT_EQ(node.storage->damage, "");
        EXPECT_TRUE(node.applied == 70 || node.verifies());
        if (node.applied == 25 && !is_done) {
          ASSERT_TRUE(node.fetch(peer) && node.start());
        }
        ASSERT_EQ(node.applied, 70U);
        node.append_through(75);
        ASSERT_TRUE(node.prune() && node.start());
        EXPECT_EQ(node.applied, 75U);
        EXPECT_TRUE(node.blocks().read(Height(25), 0)) << "its own blocks stay";
        EXPECT_EQ(node.blocks().defects().at(0).heights.text(), "26 to 70");
        EXPECT_EQ(node.count("d/quarantine"), 0U);
      });
}

TEST(Snapshots, AReceivedOneDropsNoBlockIfItIsDamagedOrNotNeeded) {
  SnapshotNode peer(80, {70});
  for (const std::uint64_t height : {25U, 75U}) {
    SnapshotNode node(height, {});
    ASSERT_TRUE(node.fetch(peer));
    if (height < 70) node.disk.flip(SnapshotNode::path(70, kReceivedSuffix), 500, 1);
    ASSERT_TRUE(node.start());
    EXPECT_EQ(node.applied, height);
    EXPECT_EQ(node.blocks().first(), Height(1));
  }
}

TEST(Snapshots, BlocksBelowThemCanBeQuarantined) {
  for (std::uint64_t first = 1; first <= 45; ++first) {
    SnapshotNode node(50, {20, 40});
    ASSERT_TRUE(node.start());
    ASSERT_TRUE(node.snapshots().quarantine_from(Height(first)));
    ASSERT_TRUE(node.blocks().quarantine_from(Height(first)));
    EXPECT_EQ(node.blocks().height().next(), Height(first));
    node.append_through(50);
    ASSERT_TRUE(node.start());
    EXPECT_EQ(node.from, (first - 1) / 20 * 20);
    EXPECT_TRUE(node.verifies());
  }
}

}  // namespace
}  // namespace paxledger::storage
