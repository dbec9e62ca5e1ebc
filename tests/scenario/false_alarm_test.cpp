// The simulator blames no correct node, also in situations that only a rare seed reaches.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "scenario/long_ledger.hpp"
#include "sim/checks/promptness.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;

// Node 3 has promised node 2, and then hears node 1 lead with a higher ballot. A late copy of the
// Prepare makes it forget that leader, so it may grant a pre-vote.
TEST(FalseAlarm, IsNotRaisedForAPreVoteAfterARepeatedPrepare) {
  Serving play(nodes(3));
  const paxos::Ballot promised = play.world().replica(kThree).promised();
  play.loses = [](const InFlight& flight) {
    return flight.to == kThree && !is<paxos::Heartbeat>(flight);
  };
  play.world().kill(kOne, nullptr);
  play.world().restart(kOne);
  play.elect(kTwo);
  ASSERT_EQ(play.world().replica(kThree).promised(), promised);
  ASSERT_EQ(play.world().status(kThree).leader, kTwo);

  bool is_granted = false;
  play.loses = [](const InFlight& flight) { return is<paxos::Heartbeat>(flight); };
  play.on_sent = [&](const InFlight& flight) {
    const auto* const reply = std::get_if<paxos::PreVoteReply>(&flight.message);
    if (reply != nullptr) is_granted = reply->granted;
  };
  paxos::Ballot next = promised;
  next.round = next.round.plus(10);
  play.inject(kOne, kThree, paxos::Prepare{promised, Slot(1)});
  play.inject(kOne, kThree, paxos::PreVote{next});
  play.run(milliseconds(5));
  EXPECT_TRUE(is_granted);
  play.expect_no_violations();
}

// A block with a sector of zeros and a flipped bit looks like a write that a crash cut short.
TEST(FalseAlarm, IsNotRaisedForDamageThatLooksLikeACrash) {
  Serving play(nodes(3));
  NodeDisk& disk = play.world().disk(kThree);
  const Height before = play.world().history().height();
  ASSERT_TRUE(play.done(play.put(kOne, 1, "marker" + std::string(2000, '\0') + "end")));
  ASSERT_TRUE(play.agree());
  disk.disk().fail_sync_of("/log/");  // So the log does not record that the block is synced.
  disk.sync_blocks();
  play.world().crash(kThree, nullptr);

  const std::string file = disk.paths().blocks() + "/" + storage::height_name(Height(1), ".blocks");
  disk.disk().flip(file, disk.disk().content(file).find("marker"), 1);
  play.world().restart(kThree);
  EXPECT_EQ(play.world().status(kThree).head.height, before);
  EXPECT_TRUE(play.agree());
  play.expect_no_violations();
}

// The next start removes such a file. If it counted, the simulator would damage the last copy.
TEST(FalseAlarm, IsNotRaisedBecauseAnUnfinishedReplacementCountsAsACopy) {
  Serving play(nodes(3));
  NodeDisk& disk = play.world().disk(kThree);
  play.world().sync_blocks(kThree);
  ASSERT_TRUE(disk.inventory().blocks.contains(Height(1)));

  const auto file = [&disk](std::string_view suffix) {
    return disk.paths().blocks() + "/" + storage::height_name(Height(1), suffix);
  };
  disk.disk().overwrite(file(".repaired"), disk.disk().content(file(".blocks")));
  disk.disk().overwrite(file(".blocks"), "");
  EXPECT_FALSE(disk.inventory().blocks.contains(Height(1)));
}

// A start replaces a damaged block file by a copy of its beginning, and checks only the blocks
// above its snapshot. So the copy still has a bit that is flipped below that.
TEST(FalseAlarm, IsNotRaisedForAFlippedBitThatAStartHasCopied) {
  Options options = nodes(3);
  options.limits.checkpoint_bytes = 4000;
  LongLedger play(options);
  play.send(kv::Put{"key", "below the snapshot"});
  const Height below = play.world().history().height();
  NodeDisk& disk = play.world().disk(kThree);
  while (play.world().status(kThree).snapshot <= below) play.write(1);
  play.send(kv::Put{"key", "above the snapshot"});
  play.send(kv::Put{"key", "the last block"});
  ASSERT_TRUE(play.agree());
  play.leave();

  const std::string file = disk.paths().blocks() + "/" + storage::height_name(Height(1), ".blocks");
  const std::size_t copied_flip = disk.disk().content(file).find("below the snapshot");
  disk.disk().flip(file, copied_flip, 1);
  disk.disk().flip(file, disk.disk().content(file).find("above the snapshot"), 1);
  ASSERT_TRUE(disk.start().ok());

  ASSERT_EQ(disk.disk().content(file).find("the last block"), std::string::npos);
  ASSERT_NE(disk.disk().content(file).at(copied_flip), 'b');
  EXPECT_TRUE(disk.is_damaged());
}

// A file with a flipped bit stays detached until the node has its other blocks.
TEST(FalseAlarm, IsNotRaisedForAFlippedBitInADetachedFile) {
  Options options = LongLedger::options();
  options.disk.compressed_piece_bytes = 0;
  LongLedger play(options);
  play.write(LongLedger::kManyWrites);
  play.lose_disk(kThree);
  ASSERT_TRUE(play.votes_again(kThree));
  ASSERT_EQ(play.installs, 1);
  play.expect_whole_history();

  NodeDisk& disk = play.world().disk(kThree);
  const std::string name = "/" + storage::height_name(Height(1), ".blocks");
  const std::string detached = disk.paths().detached() + name;
  std::string content = disk.disk().content(disk.paths().blocks() + name);
  const std::size_t value = content.find("vvvv");
  ASSERT_TRUE(disk.disk().make_directories(disk.paths().detached()).ok());
  disk.disk().overwrite(detached, content);
  disk.disk().flip(detached, value, 1);
  ASSERT_FALSE(disk.is_damaged());
  EXPECT_EQ(disk.find_damage(), "");

  content.at(value) = 'x';  // Damage that no fault explains is still found.
  disk.disk().overwrite(detached, content);
  EXPECT_NE(disk.find_damage(), "");
}

// A node that copies older blocks gets only those that its peers have, so a gap may remain.
TEST(FalseAlarm, IsNotRaisedForAGapAmongCopiedBlocks) {
  LongLedger play;
  play.write(LongLedger::kManyWrites);
  play.leave();
  NodeDisk& disk = play.world().disk(kThree);
  const auto firsts = storage::list_block_files(disk.disk(), disk.paths().blocks());
  ASSERT_TRUE(firsts.ok());
  ASSERT_GT(firsts->size(), 3U);
  disk.disk().lose(disk.paths().blocks() + "/" + storage::height_name(firsts->at(1), ".blocks"));
  disk.note_copy_below(firsts->at(2));

  play.loses = is<paxos::UpkeepMessage>;
  play.world().restart(kThree);
  play.world().verify(kThree);
  const auto has_gap = [&] { return !play.world().upkeep_status(kThree).holes.empty(); };
  ASSERT_TRUE(play.reach(has_gap, std::chrono::seconds(10)));
  EXPECT_EQ(disk.unexplained_hole(), "");
}

// Node 3 has no snapshot, so one damaged block detaches all later files. It applies them in many
// batches, and a simulated disk that stored one batch in each tick would make that look stuck.
TEST(FalseAlarm, IsNotRaisedWhileANodeAppliesManyDetachedBlocks) {
  Options options = nodes(3);
  options.limits.catch_up_bytes = 400;
  options.disk = {.block_file_bytes = 1000, .repair_message_bytes = 400};
  LongLedger play(options);
  play.write(LongLedger::kManyWrites);
  const Height had = play.world().history().height();
  play.leave();
  play.world().disk(kThree).damage_blocks(Height(5));
  play.world().restart(kThree);
  ASSERT_TRUE(play.world().disk(kThree).inventory().has_detached_blocks);

  // Peers supply the damaged block and no more, so that the time is that of the own blocks.
  play.loses = [](const InFlight& flight) {
    const auto* const blocks = std::get_if<paxos::Blocks>(&flight.message);
    return blocks != nullptr && blocks->first > Height(6);
  };
  const auto has_all = [&] { return play.world().status(kThree).head.height >= had; };
  EXPECT_TRUE(play.reach(has_all, 3 * play.world().upkeep_tick()));
}

}  // namespace
}  // namespace paxledger::sim
