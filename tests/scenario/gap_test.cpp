// The snapshot of a peer leaves a gap between a node's own blocks and the later ones.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "disk/history/reader.hpp"
#include "disk/storage/blocks/block_file.hpp"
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

// A second start can end a repair below the blocks that the first has detached. Here node 3 has no
// repair at all, and no peer sends it blocks.
TEST(Gap, IsNotNeededToApplyDetachedBlocks) {
  Options options = nodes(3);
  options.disk = {.block_file_bytes = 3000};
  LongLedger play(options);
  play.leave();
  play.write(LongLedger::kManyWrites);
  play.world().sync_blocks(kOne);
  NodeDisk& peer = play.world().disk(kOne);
  NodeDisk& disk = play.world().disk(kThree);
  ASSERT_TRUE(disk.disk().make_directories(disk.paths().detached()).ok());
  const auto firsts = storage::list_block_files(peer.disk(), peer.paths().blocks());
  ASSERT_TRUE(firsts.ok());
  for (const Height first : *firsts) {
    const std::string name = storage::height_name(first, ".blocks");
    disk.disk().overwrite(disk.paths().detached() + "/000001." + name,
                          peer.disk().content(peer.paths().blocks() + "/" + name));
  }

  play.loses = [](const InFlight& flight) { return flight.to == kThree; };
  play.world().restart(kThree);
  const Height newest = play.world().history().height();
  const auto has_all = [&] { return play.world().status(kThree).head.height == newest; };
  EXPECT_TRUE(play.reach(has_all, seconds(10)));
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

// In a quiet cluster, blocks that are due for pruning stay, because a snapshot needs them. No peer
// supplies their index here, so the later history needs a base above it.
TEST(Gap, InAnIndexThatIsDueForPruningGetsABaseAboveIt) {
  Options options = LongLedger::options();
  options.limits.checkpoint_bytes = 8000;
  options.disk.history_age = seconds(2);
  LongLedger play(options);
  play.write(LongLedger::kManyWrites);
  play.run(seconds(20));
  NodeDisk& disk = play.world().disk(kThree);
  const history::Store& index = disk.upkeep().history();
  const history::Span rotten = index.segments().at(1).span;
  ASSERT_LT(index.base_height(), rotten.first);

  play.loses = is<paxos::UpkeepMessage>;
  const std::string name = storage::height_name(rotten.first, history::kSegmentSuffix);
  const std::string path = disk.paths().history() + "/" + name;
  disk.disk().flip(path, disk.disk().content(path).size() / 2, 1);
  play.world().verify(kThree);
  EXPECT_TRUE(play.reach([&] { return index.base_height() >= rotten.last; }, seconds(30)))
      << disk.inventory().text();
}

}  // namespace
}  // namespace paxledger::sim
