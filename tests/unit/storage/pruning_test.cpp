#include <gmock/gmock.h>

#include "unit/storage/snapshot_fixture.hpp"

namespace paxledger::storage {
namespace {

std::unique_ptr<SnapshotNode> prunable_node() {
  return std::make_unique<SnapshotNode>(80, std::vector<std::uint64_t>{5, 35, 65},
                                        SnapshotNode::kPruneAll);
}

std::unique_ptr<SnapshotNode> pruned_node() {
  auto node = prunable_node();
  EXPECT_TRUE(node->prune());
  return node;
}

TEST(Pruning, KeepsTheBlocksAfterTheOlderSnapshot) {
  const auto node = pruned_node();
  const auto files = node->files();
  EXPECT_TRUE(files[0] <= Height(36) && files[1] > Height(36));
  const Error error = node->blocks().read(Height(files[0].value() - 1), 0).error();
  EXPECT_EQ(error.code, ErrorCode::pruned);
  EXPECT_THAT(error.message, testing::EndsWith(" " + std::to_string(files[0].value())));
  EXPECT_TRUE(node->blocks().read(files[0], 0));
  EXPECT_TRUE(verify_blocks(node->disk, kBlockPlace, node->blocks().extent(), {})->intact());
}

TEST(Pruning, FollowsThePolicy) {
  SnapshotNode keeping(80, {79, 80});
  ASSERT_TRUE(keeping.prune());
  const auto files = keeping.files();
  EXPECT_EQ(files[0], Height(1));

  SnapshotNode by_size(80, {79, 80}, {.bytes_max = 8000});
  ASSERT_TRUE(by_size.prune());
  EXPECT_LE(by_size.blocks().extent().bytes, 8000U);
  EXPECT_GT(by_size.blocks().extent().bytes, 5500U);

  SnapshotNode by_age(80, {79, 80}, {.age_max = std::chrono::seconds(1)});
  ASSERT_TRUE(by_age.prune({}, Timestamp(0)));
  ASSERT_TRUE(by_age.prune({}, Timestamp(2'000'000 + files[3].value() - 2)));
  EXPECT_EQ(by_age.blocks().first(), files[2]);
  ASSERT_TRUE(by_age.prune({}, Timestamp(9'000'000)));
  EXPECT_EQ(by_age.files(), std::vector{files.back()});
}

TEST(Pruning, ByAgeContinuesAfterALeaderWhoseClockWasAhead) {
  const auto disk = new_block_disk();
  const auto store =
      open_blocks(*disk, {}, {.file_bytes = 1, .history = {.age_max = std::chrono::seconds(1)}})
          .store;
  ledger::Chain chain(kBlockPlace.cluster);
  for (const std::uint64_t second : {1U, 999U, 3U, 9U}) {
    const auto block = chain.extend({}, {}, {Timestamp(second * 1'000'000)}, 0, 0);
    ASSERT_TRUE(store->append({&block, 1}));
  }
  ASSERT_TRUE(store->sync() && store->prune(Height(4), Timestamp(9'000'000)));
  EXPECT_EQ(store->first(), Height(3));
}

TEST(Pruning, ArchivingSurvivesEveryCrash) {
  const auto whole = prunable_node();
  crash_everywhere(
      prunable_node, [](SnapshotNode& node) { return node.prune("a/node").ok(); },
      [&](SnapshotNode& node, bool /*is_done*/) {
        EXPECT_EQ(node.applied, 80U);
        EXPECT_TRUE(node.verifies());
        ASSERT_TRUE(node.prune("a/node"));
        EXPECT_EQ(node.count("a/node") + node.files().size(), whole->files().size());
        for (const Height file : whole->files()) {
          const std::string folder = file < node.blocks().first() ? "a/node/" : "d/blocks/";
          EXPECT_EQ(node.disk.content(folder + block_file_name(file)),
                    whole->disk.content(block_path(file.value())));
        }
      });
}

TEST(Pruning, TheArchiveLosesNoFile) {
  const auto node = prunable_node();
  node->disk.fail_sync_of("a/node/copy");
  EXPECT_FALSE(node->prune("a/node"));
  EXPECT_EQ(node->files()[0], Height(1));
  const std::string taken = "a/node/" + block_file_name(Height(1));
  ASSERT_TRUE((*node->disk.open(taken, Disk::Access::create))->write_at(0, "other"));
  ASSERT_TRUE(node->prune("a/node"));
  EXPECT_EQ(node->disk.content(taken), "other");
  EXPECT_TRUE(*node->disk.exists(taken + ".1"));
}

TEST(Pruning, DeletedFilesOfAFullHistoryAreDamage) {
  for (const std::string& lost : {block_path(1), std::string("d/blocks")}) {
    SnapshotNode node(80, {35, 65});
    node.disk.lose(lost);
    ASSERT_TRUE(node.disk.make_directories("d/blocks"));
    EXPECT_FALSE(node.verifies());
    ASSERT_TRUE(node.start());
    EXPECT_EQ(node.applied, lost == "d/blocks" ? 65U : 80U);
    EXPECT_EQ(node.blocks().first(), Height(1));
    EXPECT_EQ(node.blocks().defects().at(0).heights.first, Height(1));
  }
}

TEST(Pruning, OldDamageCostsOnlyTheBlockThatItTouches) {
  for (const bool prunes : {false, true}) {
    for (const std::uint64_t offset : {10U, 70U, 100U}) {  // file header, frame header, block
      SnapshotNode node(80, {15, 65}, prunes ? SnapshotNode::kPruneAll : HistoryPolicy());
      const auto files = node.files();
      node.disk.flip(block_path(files[3].value()), offset, 1);
      ASSERT_TRUE(node.start());
      EXPECT_EQ(node.applied, 80U);
      for (Height height(1); height <= Height(80); height = height.next()) {
        EXPECT_EQ(node.blocks().read(height, 0).ok(), height != files[3] || offset == 10);
      }
      EXPECT_EQ(node.blocks().defects().at(0).heights.first, files[3]);
      EXPECT_EQ(node.files(), files);
    }
  }
}

TEST(Pruning, AMissingOldFileIsFoundByARead) {
  const auto node = pruned_node();
  const auto files = node->files();
  node->disk.lose(block_path(files[1].value()));
  ASSERT_TRUE(node->start());
  for (const Height height : {files[1], files[1].plus(3)}) {
    EXPECT_EQ(node->blocks().read(height, 0).error().code, ErrorCode::damaged);
  }
  EXPECT_EQ(node->blocks().defects().at(0).heights,
            (HeightRange{files[1], height_below(files[2])}));
}

TEST(Pruning, LostSnapshotsOrBlocksAreRememberedThroughEveryCrash) {
  const auto files = pruned_node()->files();
  for (const bool loses_snapshots : {false, true}) {
    const auto make = [&] {
      auto node = pruned_node();
      for (const std::string& path : node->disk.paths()) {
        if (path.ends_with(loses_snapshots ? ".snapshot" : ".blocks")) node->disk.flip(path, 70, 1);
      }
      return node;
    };
    crash_everywhere(
        make, [](SnapshotNode& node) { return node.start().ok(); },
        [&](SnapshotNode& node, bool /*is_done*/) {
          const Height damaged = *std::ranges::upper_bound(files, Height(65));
          EXPECT_EQ(node.applied, loses_snapshots ? 0U : damaged.value() - 1);
          EXPECT_GT(node.count("d/detached"), 0U);
          EXPECT_EQ(node.storage->repair_through, Height(80));
          node.append_through(80);
          EXPECT_EQ(node.verifies(), loses_snapshots) << "damage below the snapshot is a hole";
        });
  }
}

TEST(Pruning, ANodeWithoutPeersMovesNothing) {
  const auto node = pruned_node();
  node->options.blocks.has_peers = false;
  for (const Height file : node->files()) {
    if (file <= Height(65)) node->disk.flip(block_path(file.value()), 100, 1);
  }
  const auto before = node->disk.paths();
  ASSERT_TRUE(node->start());
  EXPECT_EQ(node->applied, 80U);
  for (const std::uint64_t height : {35U, 65U}) node->disk.flip(SnapshotNode::path(height), 9, 1);
  EXPECT_EQ(node->start().error().code, ErrorCode::damaged);
  EXPECT_EQ(node->disk.paths(), before);
}

}  // namespace
}  // namespace paxledger::storage
