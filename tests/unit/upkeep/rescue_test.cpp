// A pruning overtakes the repair of damage that has left blocks and their index on different nodes.
#include <gmock/gmock.h>

#include "unit/upkeep/small_cluster.hpp"

namespace paxledger::upkeep {
namespace {

// No node can read a value of the old blocks. The first node has only those blocks, the second only
// their index, and the third neither.
class Scattered : public SmallCluster {
 public:
  explicit Scattered(bool by_setting) : by_setting_(by_setting) {
    // The setting prunes whole files.
    first = nodes[0].blocks().extent().files.at(2).first;
    expected = *nodes[0].past(first);
    for (const std::size_t index : {0U, 2U}) lose_old_index(nodes.at(index));
    for (const std::size_t index : {1U, 2U}) {
      for (std::uint64_t height = 1; height < first.value(); ++height) {
        nodes.at(index).damage_block(height);
      }
    }
  }

  // The nodes meet the damage only when they write their bases.
  void begin_pruning() {
    if (!by_setting_) {
      mark = {first, first};
      return;
    }
    for (SmallNode& node : nodes) {
      node.policy.bytes_max = 1;
      node.prunable_through = storage::height_below(first);
      node.start();
    }
  }

  void expect_kept_history() {
    for (SmallNode& node : nodes) {
      SCOPED_TRACE("node " + std::to_string(node.id.value()) + " said:\n" + node.said);
      EXPECT_EQ(node.blocks().first(), first);
      EXPECT_EQ(node.status.pruned, mark.asked_at);
      EXPECT_EQ(node.status.pruning_error, "");
      const auto past = node.past(first);
      EXPECT_EQ(past ? *past : past.error().message, expected);
    }
  }

 private:
  static void lose_old_index(SmallNode& node) {
    const std::string path = node.files(".history").at(1);
    node.disk->overwrite(path, "");
  }

  bool by_setting_;
};

class Rescue : public testing::TestWithParam<bool> {};

TEST_P(Rescue, CombinesTheBlocksOfOneNodeWithTheIndexOfAnother) {
  Scattered cluster(GetParam());
  cluster.begin_pruning();
  cluster.pass(10);
  cluster.expect_kept_history();
}

TEST_P(Rescue, KeepsItsPartWhileTheNodeWithTheOtherPartIsAway) {
  for (const std::size_t away : {0U, 1U}) {
    SCOPED_TRACE(away);
    Scattered cluster(GetParam());
    cluster.begin_pruning();
    cluster.nodes.at(away).stop();
    cluster.pass(10);
    SmallNode& holder = cluster.nodes.at(1 - away);
    EXPECT_EQ(holder.blocks().first(), Height(1));
    EXPECT_THAT(holder.status.pruning_error, testing::HasSubstr("a node that does not answer"));

    cluster.nodes.at(away).start();
    cluster.pass(10);
    cluster.expect_kept_history();
  }
}

INSTANTIATE_TEST_SUITE_P(ByCommandAndBySetting, Rescue, testing::Bool());

TEST(RescuedValue, IsNotTakenFromAForgedBlock) {
  Scattered cluster(/*by_setting=*/false);
  cluster.nodes[0].prunable_through = Height(0);
  cluster.nodes[0].forge = [](Message& message) {
    // The node rescues the values for a base of its own, but must give its peers only blocks.
    if (auto* const answer = std::get_if<OldValues>(&message)) {
      std::ranges::fill(answer->values, OldValues::Value());
    }
    auto* const old = std::get_if<OldBlocks>(&message);
    if (old == nullptr || old->blocks.empty()) return;
    ledger::Block block = *ledger::decode_block(old->blocks.back());
    block.header.proposal.timestamp = Timestamp(1);
    old->blocks.back() = SharedBytes(ledger::encode_block(block));
  };
  cluster.begin_pruning();
  cluster.pass(10);
  EXPECT_EQ(cluster.nodes[1].past(cluster.first).error().code, ErrorCode::repairing);
}

TEST(RescuedValue, ThatNoNodeHasDoesNotStopThePruning) {
  Scattered cluster(/*by_setting=*/false);
  for (std::uint64_t height = 1; height < cluster.first.value(); ++height) {
    cluster.nodes[0].damage_block(height);
  }
  cluster.begin_pruning();
  cluster.pass(10);
  for (const SmallNode& node : cluster.nodes) {
    EXPECT_EQ(node.status.pruned, cluster.first);
    ASSERT_EQ(node.status.holes.size(), 1U) << node.said;
    EXPECT_EQ(node.status.holes[0].state, Hole::State::lost);
  }
}

}  // namespace
}  // namespace paxledger::upkeep
