#include "unit/upkeep/small_cluster.hpp"

namespace paxledger::upkeep {
namespace {

// Node 1 has not applied the block of the prune.
class MissedPrune : public testing::Test {
 protected:
  static constexpr Height kMarked{40};

  void SetUp() override { node_.knows_mark = false; }

  void expect_whole_files_below_the_mark_gone() {
    const auto files = node_.blocks().extent().files;
    EXPECT_LE(files.at(0).first, kMarked);
    EXPECT_GT(files.at(1).first, kMarked) << node_.said;
    EXPECT_EQ(node_.files(".blocks").size(), files.size());
    EXPECT_EQ(node_.status.pruned, Height(0));  // Only its own mark lets it erase the rest.
  }

  SmallCluster cluster_;
  SmallNode& node_ = cluster_.nodes[0];
};

TEST_F(MissedPrune, FreesAFullDiskAndIsFinishedOnceTheNodeHasCaughtUp) {
  node_.is_disk_full = true;
  cluster_.prune(kMarked.value());
  expect_whole_files_below_the_mark_gone();

  node_.is_disk_full = false;
  node_.knows_mark = true;
  cluster_.pass(10);
  EXPECT_EQ(node_.status.pruned, kMarked);
  cluster_.expect_whole();
}

TEST_F(MissedPrune, FreesADiskThatHasNoRoomForASnapshot) {
  node_.options.reserve_bytes = node_.free + 1;
  node_.start();
  cluster_.prune(kMarked.value());
  cluster_.pass(10);
  expect_whole_files_below_the_mark_gone();
}

TEST_F(MissedPrune, RemovesNothingFromADiskWithRoom) {
  cluster_.prune(kMarked.value());
  EXPECT_EQ(node_.blocks().first(), Height(1));
}

TEST_F(MissedPrune, WaitsUntilAPeerNeedsTheBlocksNoMore) {
  node_.is_disk_full = true;
  cluster_.nodes[1].prunable_through = cluster_.nodes[2].prunable_through = Height(0);
  cluster_.prune(kMarked.value());
  EXPECT_EQ(node_.blocks().first(), Height(1));

  cluster_.nodes[1].prunable_through = Surroundings::kHeight;
  cluster_.pass(4);
  expect_whole_files_below_the_mark_gone();
}

TEST_F(MissedPrune, DoesNotFollowFromPeersThatOnlyKeepLess) {
  node_.is_disk_full = true;
  for (SmallNode* const peer : {&cluster_.nodes[1], &cluster_.nodes[2]}) {
    peer->policy.bytes_max = 1;
    peer->start();
  }
  cluster_.pass(10);
  ASSERT_GT(cluster_.nodes[1].blocks().first(), kMarked);
  EXPECT_EQ(node_.blocks().first(), Height(1));
}

TEST(Holdings, OfAnOlderProgramHaveNoMarkAndThoseOfALaterOneMoreFields) {
  Holdings sent{.first_block = Height(3), .last_backup_us = 5, .marked_first = Height(7)};
  sent.room_bytes = 1;
  const std::string bytes(encode_message(sent).view());
  EXPECT_EQ(std::get<Holdings>(decode_message(bytes + "later")), sent);

  // Each of the four appended fields has one byte here.
  sent.marked_first = Height(0);
  sent.room_bytes = UINT64_MAX;
  EXPECT_EQ(std::get<Holdings>(decode_message(bytes.substr(0, bytes.size() - 4))), sent);
  EXPECT_TRUE(std::holds_alternative<Unable>(decode_message(bytes.substr(0, bytes.size() - 5))));
}

}  // namespace
}  // namespace paxledger::upkeep
