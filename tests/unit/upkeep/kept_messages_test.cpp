#include <gmock/gmock.h>

#include "core/kv/topics/carry.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "unit/upkeep/bus_cluster.hpp"

namespace paxledger::upkeep {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// The topic `jobs` has two old messages, after a file without any. No node leads at first.
class OldMessagesTest : public testing::Test {
 protected:
  using State = KeptMessages::State;
  static constexpr std::string_view kJobs = "jobs#topic/";

  OldMessagesTest() {
    cluster_.fill(2);
    published_ = cluster_.publish(kJobs, {"first job", "second job"});
  }

  // Tells whether the node's history begins with the file that has this block.
  static bool begins_with_file_of(BusNode& node, Height block) {
    const auto files = node.blocks().extent().files;
    return files.at(0).first <= block && block < files.at(1).first;
  }

  // Changes a message in the node's files, with all checksums and links up to `last`.
  void forge(BusNode& node, Height last) {
    const ledger::Block& before = cluster_.blocks[published_.value() - 2];
    ledger::Chain chain(before.header.height, before.hash);
    for (Height height = published_; height <= last; height = height.next()) {
      const ledger::Block& block = cluster_.blocks[height.value() - 1];
      std::string ops(block.ops.view());
      if (height == published_) ops.replace(ops.find("first job"), 5, "wrong");
      const auto commands = ledger::split_ops(ops, block.header.op_count);
      const ledger::Block forged =
          chain.extend(SharedBytes(ops), *commands, block.header.proposal, 0, 0);
      std::string frame;
      storage::append_frame(frame, height, ledger::encode_block(forged));
      const auto [path, at] = node.find(ledger::encode_block(block));
      const auto file = node.disk.open(path, storage::Disk::Access::write);
      ASSERT_TRUE(file && (*file)->write_at(at - storage::kFrameHeaderBytes, frame));
    }
  }

  BusCluster cluster_;
  BusNode& node_ = cluster_.nodes[0];
  Height published_;
};

// --- the pin -------------------------------------------------------------------------------------

TEST_F(OldMessagesTest, OutlastTheSettingHistoryAndTheUrgentPruningOfAFullDisk) {
  cluster_.fill(8);
  cluster_.limit_history(node_);
  BusNode& full = cluster_.nodes[1];
  full.situation.is_disk_full = true;
  full.situation.urgent_first = cluster_.state.height();
  cluster_.pass(10);
  for (BusNode* const node : {&node_, &full}) {
    EXPECT_TRUE(begins_with_file_of(*node, published_)) << node->said;
    EXPECT_THAT(node->kept(kJobs), ElementsAre("first job", "second job"));
  }
}

TEST_F(OldMessagesTest, StayWhileASnapshotKeepsThemAlsoAfterARestart) {
  cluster_.fill(8);
  cluster_.purge(kJobs);
  cluster_.snapshot();
  cluster_.grants_snapshots = false;
  cluster_.limit_history(node_);
  cluster_.pass(10);
  EXPECT_TRUE(begins_with_file_of(node_, published_)) << node_.said;

  cluster_.grants_snapshots = true;  // The node asks for one, although nobody writes.
  cluster_.pass(10);
  EXPECT_GT(node_.blocks().first(), published_) << node_.said;
}

TEST_F(OldMessagesTest, StayForAMinuteAfterTheLastReadOfABackup) {
  cluster_.limit_history(node_);
  cluster_.fill(8);
  cluster_.pass(5);
  node_.upkeep->hold_pin();
  cluster_.purge(kJobs);
  cluster_.fill(1);
  cluster_.pass(50);
  node_.upkeep->hold_pin();
  cluster_.pass(50);
  EXPECT_TRUE(begins_with_file_of(node_, published_)) << node_.said;
  cluster_.pass(15);
  EXPECT_GT(node_.blocks().first(), published_) << node_.said;
}

// --- carrying ------------------------------------------------------------------------------------

TEST_F(OldMessagesTest, AreCarriedForAFollowerThatKeepsLessWhileFinishedOnesAreDropped) {
  cluster_.run(kv::Put{"done#topic/transient", ""});
  cluster_.publish("done#topic/", {"finished"});
  cluster_.publish("jobs#topic/part/", {"a part"});
  cluster_.fill(8);
  cluster_.publish("done#topic/", {"recent"});
  node_.situation.leads = true;
  BusNode& follower = cluster_.nodes[1];
  cluster_.limit_history(follower);
  cluster_.pass(15);

  EXPECT_LE(follower.blocks().extent().bytes, 3 * kBusFileBytes) << node_.said << follower.said;
  EXPECT_THAT(follower.kept(kJobs), ElementsAre("first job", "second job"));
  EXPECT_THAT(follower.kept("jobs#topic/part/"), ElementsAre("a part"));
  EXPECT_THAT(follower.kept("done#topic/"), ElementsAre("recent"));
  EXPECT_EQ(node_.blocks().first(), Height(1));
  EXPECT_THAT(cluster_.verify(node_), IsEmpty());
}

TEST_F(OldMessagesTest, OfADenseBacklogAreCarriedOnlyForAPruneAndOnlyIntoRoom) {
  std::vector<std::string> all{"first job", "second job"};
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    const std::vector batch(5, std::string(200, letter));
    cluster_.publish(kJobs, batch);
    all.insert(all.end(), batch.begin(), batch.end());
  }
  cluster_.fill(0);
  cluster_.limit_history(node_);
  node_.situation.leads = true;
  cluster_.pass(10);
  EXPECT_EQ(node_.status.counters.cleanups, 0U);

  BusNode& follower = cluster_.nodes[1];
  const Height asked = follower.situation.asked_first = cluster_.state.height().next();
  follower.free = 0;
  cluster_.pass(5);
  EXPECT_THAT(node_.status.messages.carry_obstacle, HasSubstr("fullest disk"));
  EXPECT_LT(node_.status.counters.bytes_carried, kBusFileBytes);

  follower.free = node_.free;
  cluster_.pass(15);
  EXPECT_GE(node_.blocks().first(), published_);
  EXPECT_GE(cluster_.state.store().runs().pin(), asked) << node_.said;
  EXPECT_EQ(node_.kept(kJobs), all);
  EXPECT_EQ(node_.status.messages.carry_obstacle, "");
}

TEST_F(OldMessagesTest, AreNotCarriedFromBlocksThatLinkButMissTheirCheckpoint) {
  while (cluster_.state.height().value() % 4 != 1) cluster_.run(kv::Put{"filler", ""});
  const Height checkpoint = cluster_.log(kv::leader_command(kv::BeginCheckpoint{}).view());
  cluster_.fill(2);
  forge(node_, checkpoint.plus(2));
  node_.situation.leads = true;
  node_.situation.asked_first = cluster_.state.height();
  cluster_.pass(1);
  EXPECT_THAT(node_.status.messages.carry_obstacle, HasSubstr("not those of the chain"));
  EXPECT_EQ(cluster_.state.store().runs().pin(), published_);
}

TEST_F(OldMessagesTest, AreCarriedOnlyAfterTheRepairOfAChangedBlock) {
  cluster_.fill(2);
  forge(node_, published_);
  node_.situation.leads = true;
  node_.situation.asked_first = cluster_.state.height();
  cluster_.pass(10);
  EXPECT_GT(cluster_.state.store().runs().pin(), published_) << node_.said;
  EXPECT_THAT(cluster_.nodes[1].kept(kJobs), ElementsAre("first job", "second job"));
}

TEST_F(OldMessagesTest, ThatACarryHasChangedAreFoundByVerify) {
  const kv::Run kept = *kv::RunList(cluster_.state.store().tree(), kJobs).first_in(kv::kAllNumbers);
  kv::CarriedRunWriter writer;
  writer.add({.first = kept.first, .from = kept.at}, "wrong job");
  cluster_.log(kv::leader_command(kv::Carry{{kJobs, writer.encode()}}).view());
  EXPECT_THAT(cluster_.verify(node_), ElementsAre(HasSubstr("a carry has changed message")));
}

// --- copies and losses ---------------------------------------------------------------------------

TEST_F(OldMessagesTest, AreCopiedWithoutRestByEachNewNodeWhateverItsHistoryIs) {
  cluster_.fill(8);
  for (BusNode& node : cluster_.nodes) cluster_.limit_history(node);
  cluster_.pass(10);
  for (BusNode& node : cluster_.nodes) {
    node.replace_disk();
    node.repair_rests = 0;
    EXPECT_EQ(node.status.messages.state, State::unknown);
    cluster_.tick();
    for (int steps = 0; node.status.messages.state != State::complete; ++steps) {
      ASSERT_EQ(node.status.messages.state, State::copying) << node.said;
      ASSERT_LT(steps, 2000) << node.said;
      if (steps % 50 == 0) cluster_.run(kv::Put{"busy", ""});
      if (steps == 40) node.start();
      if (steps == 40 || !cluster_.step()) cluster_.tick();
    }
    EXPECT_THAT(node.kept(kJobs), ElementsAre("first job", "second job"));
    EXPECT_LE(node.repair_rests, 1);
    cluster_.fill(0);
    cluster_.pass(5);
  }
}

TEST_F(OldMessagesTest, ThatOnlyASilentPeerHasAreAwaited) {
  cluster_.fill(2);
  cluster_.nodes[2].stop();
  for (BusNode* const node : {&node_, &cluster_.nodes[1]}) node->damage_block(published_);
  cluster_.verify(node_);
  EXPECT_EQ(node_.status.messages.state, State::waiting) << node_.said;

  cluster_.nodes[2].start();
  cluster_.pass(10);
  EXPECT_EQ(node_.status.messages.state, State::complete) << node_.said;
  EXPECT_THAT(node_.kept(kJobs), ElementsAre("first job", "second job"));
}

TEST_F(OldMessagesTest, ThatNoNodeHasAreNamedAndSkippedUntilAPurge) {
  cluster_.publish("other#topic/", {"other"});
  cluster_.fill(2);
  for (BusNode& node : cluster_.nodes) node.damage_block(published_);
  cluster_.verify(node_);
  EXPECT_THAT(cluster_.verify(node_),
              Contains(HasSubstr(R"(2 kept messages of the topic "jobs")")));
  EXPECT_EQ(node_.status.messages.state, State::lost);

  node_.situation.leads = true;
  const Height asked = node_.situation.asked_first = cluster_.state.height();
  cluster_.pass(5);
  EXPECT_THAT(node_.status.messages.carry_obstacle, HasSubstr("cannot read"));
  EXPECT_GT(cluster_.state.store().runs().lists().at("other#topic/published").pin(), asked);

  cluster_.purge(kJobs);
  cluster_.pass(5);
  EXPECT_EQ(node_.status.messages.state, State::complete);
  EXPECT_THAT(node_.status.messages.losses, IsEmpty());
  EXPECT_EQ(node_.status.messages.carry_obstacle, "");
}

// --- compression ---------------------------------------------------------------------------------

TEST(Compression, WaitsWhileTheHistoryTurnsOverQuickly) {
  BusCluster cluster;
  BusNode& node = cluster.nodes[0];
  node.policy.bytes_max = 8 * kBusFileBytes;
  node.situation.may_compress = true;
  node.start();
  cluster.pass(1);
  for (int second = 0; second < 5; ++second) {
    cluster.fill(1);
    cluster.pass(1);
  }
  EXPECT_EQ(node.status.block_bytes, node.status.plain_bytes);
  cluster.pass(3);
  EXPECT_LT(node.status.block_bytes, node.status.plain_bytes / 2);
}

}  // namespace
}  // namespace paxledger::upkeep
