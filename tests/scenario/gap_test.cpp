// The snapshot of a peer leaves a gap between a node's own blocks and the later ones.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "disk/history/reader.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/snapshots/snapshot_file.hpp"
#include "disk/upkeep/upkeep.hpp"
#include "scenario/long_ledger.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::seconds;

std::string snapshot_file(const NodeDisk& disk, Height height, std::string_view suffix) {
  return disk.paths().snapshots() + "/" + storage::height_name(height, suffix);
}

// --- crashes ----------------------------------------------------------------------------------

// The node falls back to its older snapshot and its blocks, which are all intact.
TEST(Gap, IsReportedAsDamageIfTheSnapshotAboveItIsLost) {
  LongLedger play;
  play.leave();
  play.write(LongLedger::kManyWrites);
  play.world().restart(kThree);
  ASSERT_TRUE(play.reach([&] { return play.installs > 0; }, seconds(10)));
  play.world().crash(kThree, nullptr);

  NodeDisk& disk = play.world().disk(kThree);
  const Height installed = disk.snapshots().back();
  disk.disk().flip(snapshot_file(disk, installed, storage::kSnapshotSuffix), 100, 1);
  const auto recovered = disk.start();
  ASSERT_TRUE(recovered.ok());
  EXPECT_LT(recovered->applied.height(), installed);
  EXPECT_NE(recovered->damage, "");
}

// The process is killed when it has the whole snapshot, and has not synced its last blocks.
TEST(Gap, DoesNotGrowInAPowerFailureAfterTheInstallation) {
  LongLedger play;
  NodeDisk& disk = play.world().disk(kThree);
  play.send(kv::Put{"key", "not synced"});
  ASSERT_TRUE(play.agree());
  const Height had = play.world().history().height();
  ASSERT_TRUE(disk.flush_blocks());
  ASSERT_LT(disk.synced(), had);
  play.world().kill(kThree, nullptr);

  play.write(LongLedger::kManyWrites);
  NodeDisk& peer = play.world().disk(kOne);
  const Height height = peer.snapshot();
  disk.disk().overwrite(snapshot_file(disk, height, storage::kReceivedSuffix),
                        peer.disk().content(snapshot_file(peer, height, storage::kSnapshotSuffix)));
  const auto recovered = disk.start();
  ASSERT_TRUE(recovered.ok());
  ASSERT_EQ(recovered->applied.height(), height);
  disk.crash(nullptr);
  EXPECT_TRUE(disk.inventory().blocks.contains(had));
}

// --- a gap that nothing will fill -------------------------------------------------------------

// Node 3 returns after a longer time than the nodes keep history. The cluster is quiet then, so
// node 3 gets no further snapshot, which would let it prune its old blocks.
class OldGap : public LongLedger {
 public:
  OldGap() : LongLedger(keeping_little()) {
    had = world().history().height();
    leave();
    write(kManyWrites);
    run(seconds(5));
    world().restart(kThree);
    EXPECT_TRUE(catches_up());
    run(seconds(5));
    EXPECT_LE(world().disk(kThree).first_block(), had);
  }

  // Returns what node 3 answers a watch that begins with the changes of this block.
  [[nodiscard]] ErrorCode watch_from(Height height) {
    const Revision newest = world().replica(kThree).applied().store().revision();
    const kv::PastPlace place{world().checkpoints().record(height).revision, {}};
    const auto follow = [&](history::Reader& reader) -> Result<void> {
      const auto page = reader.follow({.from = place}, newest);
      return page ? Result<void>() : page.error();
    };
    const auto read = world().disk(kThree).upkeep().read_history(newest, follow);
    return read ? ErrorCode::ok : read.error().code;
  }

  Height had;  // the last block of node 3 before the gap

 private:
  static Options keeping_little() {
    Options little = options();
    little.disk.history_bytes = 3000;
    little.disk.compressed_piece_bytes = 0;
    return little;
  }
};

TEST(Gap, EndsAWatchIfNothingWillFetchItsIndex) {
  OldGap play;
  const Height missed = play.had.plus(10);
  ASSERT_FALSE(play.world().disk(kThree).inventory().index.contains(missed));
  EXPECT_EQ(play.watch_from(missed), ErrorCode::pruned);
}

TEST(Gap, EndsAWatchIfNothingWillFetchItsBlocks) {
  OldGap play;
  const Inventory files = play.world().disk(kThree).inventory();
  const Height indexed = files.index.upper_bound(play.had)->plus(10);
  ASSERT_TRUE(files.index.contains(indexed) && !files.blocks.contains(indexed)) << files.text();
  EXPECT_EQ(play.watch_from(indexed), ErrorCode::pruned);
}

}  // namespace
}  // namespace paxledger::sim
