// When the chores must not wait for the pace.
#include "disk/upkeep/context.hpp"
#include "unit/upkeep/small_cluster.hpp"

namespace paxledger::upkeep {
namespace {

class UpkeepUrgency : public testing::Test {
 protected:
  void SetUp() override {
    const Stores stores{*node_.disk, node_.storage->directory, node_.blocks(),
                        *node_.storage->snapshots};
    HistoryRecovery recovery(*node_.disk, {"d"}, 12);
    auto history = recovery.finish(around_.ledger.state);
    ASSERT_TRUE(history.ok());
    context_.emplace(node_, stores, std::move(*history), Options{.reserve_bytes = 1000}, [] {});
    context_->situation.is_catching_up = false;
    context_->situation.data_bytes = 300;
    context_->status.free_bytes = 1600;
    ASSERT_FALSE(context_->is_urgent());
  }

  Surroundings around_;
  SmallNode node_{around_, 1};
  std::optional<Context> context_;
};

TEST_F(UpkeepUrgency, BeginsWhenASnapshotAndABaseNoLongerFitBesideTheReserve) {
  --context_->status.free_bytes;
  EXPECT_TRUE(context_->is_urgent());
}

TEST_F(UpkeepUrgency, HoldsWhileTheDiskIsFull) {
  context_->situation.is_disk_full = true;
  EXPECT_TRUE(context_->is_urgent());
}

TEST_F(UpkeepUrgency, HoldsWhileTheNodeCatchesUp) {
  context_->situation.is_catching_up = true;
  EXPECT_TRUE(context_->is_urgent());
}

TEST_F(UpkeepUrgency, LastsUntilAnOperatorsPruneIsDone) {
  context_->situation.mark.asked_at = Height(50);
  EXPECT_TRUE(context_->is_urgent());
  context_->status.pruned = Height(50);
  EXPECT_FALSE(context_->is_urgent());
}

TEST_F(UpkeepUrgency, BeginsWhenTheBlocksPassTheRetentionByAFileAndTwoThirdsOfTheData) {
  node_.policy.bytes_max =
      node_.blocks().extent().bytes - node_.blocks().options().file_bytes - 200;
  context_.reset();
  node_.start();
  SetUp();
  context_->apply_policy();
  EXPECT_FALSE(context_->is_urgent());
  context_->situation.data_bytes -= 3;
  context_->apply_policy();
  EXPECT_TRUE(context_->is_urgent());
}

TEST_F(UpkeepUrgency, FollowsALostSnapshotButNotOneThatFailed) {
  context_->snapshot_wanted_above = Surroundings::kHeight;
  EXPECT_TRUE(context_->is_urgent());
  context_->status.snapshot_error = "cannot write";
  EXPECT_FALSE(context_->is_urgent());
}

TEST(UpkeepRest, DoesNotDelayAnOperatorsPrune) {
  SmallCluster cluster;
  cluster.mark = {Height(10), Height(10)};
  cluster.tick();
  for (int steps = 0; cluster.nodes[0].files(".base").empty(); ++steps) {
    ASSERT_LT(steps, 100);
    cluster.step();
    cluster.now = cluster.now + std::chrono::minutes(1);  // The base is slow.
  }
  cluster.pass(4);
  ASSERT_EQ(cluster.nodes[0].blocks().first(), Height(10));

  cluster.prune(20);
  EXPECT_EQ(cluster.nodes[0].blocks().first(), Height(20));
}

}  // namespace
}  // namespace paxledger::upkeep
