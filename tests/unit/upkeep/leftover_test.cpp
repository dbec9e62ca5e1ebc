#include <gmock/gmock.h>

#include "unit/upkeep/small_cluster.hpp"

namespace paxledger::upkeep {
namespace {

// The repair of a file of node 1 has stopped halfway, because the only good copy of the file's
// first block is on node 3, which is down. New files have taken over the other heights. Then one
// of them is harmed, and both peers lose its last block. So only the old file still has that block.
class Leftovers : public testing::TestWithParam<const char*> {
 protected:
  void SetUp() override {
    const auto files = node_.blocks().extent().files;
    std::size_t file = 1;
    while (files.at(file + 1).first < files[file].first.plus(3)) ++file;
    first_ = files[file].first;

    cluster_.nodes[2].stop();
    cluster_.nodes[1].damage_block(first_.value());
    node_.damage_block(first_.value());
    node_.damage_block(first_.next().value());
    cluster_.verify();
    const std::string path = "d/blocks/" + storage::block_file_name(first_.next());
    ASSERT_THAT(node_.files(".blocks"), testing::Contains(path));

    const auto now = node_.blocks().extent().files;
    last_ = storage::height_below(now.at(file + 2).first);
    ASSERT_GT(last_, first_.next());

    const std::string bytes = node_.disk->content(path);
    const std::string_view how = GetParam();
    if (how == "deleted") node_.disk->lose(path);
    if (how == "cut") node_.disk->overwrite(path, bytes.substr(0, bytes.size() - 20));
    if (how == "flipped") node_.disk->flip(path, bytes.size() - 20, 1);
    cluster_.nodes[1].damage_block(last_.value());
    cluster_.nodes[2].damage_block(last_.value());
  }

  SmallCluster cluster_;
  SmallNode& node_ = cluster_.nodes[0];
  Height first_;  // of the old file
  Height last_;   // of the new file that follows it
};

TEST_P(Leftovers, HealTheNodeAndItsPeer) {
  cluster_.verify();
  EXPECT_TRUE(node_.upkeep->read_blocks(last_, 0).ok()) << node_.said;
  EXPECT_TRUE(cluster_.nodes[1].upkeep->read_blocks(last_, 0).ok());
}

TEST_P(Leftovers, AreGivenToAPeerThatAsks) {
  node_.outbox.clear();
  node_.upkeep->receive(NodeId(2), {7, false, encode_message(AskBlocks{{last_, last_}, 0})});
  const Message answer = decode_message(node_.outbox.at(0).second.bytes.view());
  ASSERT_EQ(std::get<OldBlocks>(answer).blocks.size(), 1U);
  EXPECT_EQ(std::get<OldBlocks>(answer).blocks[0].view(),
            ledger::encode_block(cluster_.ledger.blocks[last_.value() - 1]));
}

TEST_P(Leftovers, OutlastTheRestOfTheRepairIfNobodyHasNoticedTheHarm) {
  cluster_.nodes[2].start();
  cluster_.pass(10);
  EXPECT_TRUE(node_.upkeep->read_blocks(first_, 0).ok()) << node_.said;
  cluster_.verify();
  cluster_.pass(10);
  cluster_.expect_whole();
}

TEST_P(Leftovers, OutlastThePruningOfTheirFile) {
  cluster_.nodes[2].start();
  cluster_.mark = {first_.next(), first_.next()};
  cluster_.pass(10);
  cluster_.verify();
  cluster_.pass(10);
  for (SmallNode& node : cluster_.nodes) {
    EXPECT_EQ(node.status.pruned, first_.next()) << node.said;
    EXPECT_TRUE(node.upkeep->read_blocks(last_, 0).ok()) << node.said;
  }
}

INSTANTIATE_TEST_SUITE_P(Harm, Leftovers, testing::Values("deleted", "cut", "flipped"),
                         [](const auto& each) { return std::string(each.param); });

}  // namespace
}  // namespace paxledger::upkeep
