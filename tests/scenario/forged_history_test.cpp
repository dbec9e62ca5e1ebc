// Somebody rewrites the blocks of one node so well that every hash links.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>

#include "scenario/play.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

enum class Laggard { keeps_its_blocks, loses_unsynced_blocks, loses_its_disk };

// Node 2 is down while nodes 1 and 3 apply writes. Then node 3 goes down, too, and its newest
// blocks are rewritten.
class ForgedHistory : public Serving {
 public:
  explicit ForgedHistory(Laggard laggard, Options options = nodes(3), std::uint64_t writes = 5)
      : Serving(options) {
    on_event = [this](const Event& event) {
      gave_up = gave_up || (event.node == kOne && event.name == "diverged");
    };
    EXPECT_TRUE(done(put(kOne, 1, "old")));
    run(milliseconds(100));
    if (laggard == Laggard::keeps_its_blocks) world().disk(kTwo).sync_blocks();
    world().crash(kTwo, nullptr);
    if (laggard == Laggard::loses_its_disk) world().wipe(kTwo);
    for (std::uint64_t sequence = 2; sequence <= 1 + writes; ++sequence) {
      EXPECT_TRUE(done(put(kOne, sequence, "true")));
    }
    run(milliseconds(200));
    head = world().status(kOne).head;
    EXPECT_EQ(world().status(kThree).head, head);
    world().disk(kThree).sync_blocks();
    world().crash(kThree, nullptr);
    world().forge(kThree, Height(head.height.value() - 3));
  }

  [[nodiscard]] bool has_true_blocks(NodeId node) {
    return world().replica(node).applied().hash_at(head.height) == head.hash;
  }

  paxos::Head head;      // of the true history
  bool gave_up = false;  // whether node 1 did, its history
};

// Node 2 comes back together with node 3, or when nodes 1 and 3 know of their conflict.
class OneForgedNode : public testing::TestWithParam<std::tuple<Laggard, Duration>> {};

TEST_P(OneForgedNode, DoesNotOutvoteTheTruthWithTheHelpOfANodeThatCatchesUp) {
  const auto [laggard, later] = GetParam();
  ForgedHistory play(laggard);
  play.world().restart(kThree);
  play.run(later);
  play.world().restart(kTwo);
  play.run(seconds(5));
  EXPECT_FALSE(play.gave_up);
  EXPECT_TRUE(play.has_true_blocks(kOne));
  EXPECT_LT(play.world().status(kTwo).head.height, play.head.height);

  // Nobody can tell which of the two is right: nothing is built on either until an operator does.
  const RequestKey refused = play.put(kOne, 7, "on which history?", seconds(1));
  const RequestKey read = play.world().read(kOne, "key", kv::Consistency::local, milliseconds(100));
  play.run(seconds(2));
  EXPECT_NE(play.code_of(refused), ErrorCode::ok);
  EXPECT_EQ(play.code_of(read), ErrorCode::repairing);
  const std::string reason = play.world().status(kOne).repair_reason;
  EXPECT_NE(reason.find("move its data directory away"), std::string::npos) << reason;

  play.lose_disk(kThree);
  EXPECT_TRUE(play.reach([&] { return play.has_true_blocks(kTwo) && play.has_true_blocks(kThree); },
                         seconds(10)))
      << describe(play.world().status(kTwo)) << "\n"
      << describe(play.world().status(kThree));
  EXPECT_TRUE(play.done(play.put(kTwo, 7, "on the true one")));
  play.expect_no_violations();
}

INSTANTIATE_TEST_SUITE_P(Laggards, OneForgedNode,
                         testing::Combine(testing::Values(Laggard::keeps_its_blocks,
                                                          Laggard::loses_unsynced_blocks,
                                                          Laggard::loses_its_disk),
                                          testing::Values(Duration::zero(), Duration(seconds(2)))));

// Node 2 has blocks that the forger changed in node 3, but is too far behind to compare heads. One
// block of node 3 shows the difference.
// The parameter is where the forgery begins: from an even height, it keeps the checkpoints.
class ForgedBelowTheLaggard : public testing::TestWithParam<std::uint64_t> {};

TEST_P(ForgedBelowTheLaggard, IsOutvotedWithoutAnOperator) {
  Options options = nodes(3);
  options.limits.checkpoint_bytes = 400'000;
  const std::uint64_t writes = engine::AppliedState::kRecentHeads + 10;
  ForgedHistory play(Laggard::keeps_its_blocks, options, writes);
  play.world().forge(kThree, Height(GetParam()));
  play.world().restart(kThree);
  play.run(seconds(2));
  play.world().restart(kTwo);
  ASSERT_LT(play.world().status(kTwo).head.height, play.head.height);
  EXPECT_TRUE(play.reach([&] { return play.has_true_blocks(kThree); }, seconds(10)));
  EXPECT_TRUE(play.done(play.put(kTwo, writes + 2, "on the true one")));
  play.expect_no_violations();
}

INSTANTIATE_TEST_SUITE_P(From, ForgedBelowTheLaggard, testing::Values(2, 3));

// Nodes do not store a dispute. They find it again, because they have synced the blocks that
// differ.
TEST(OneForgedNode, IsDisputedAgainAfterAPowerFailureOfAllNodes) {
  ForgedHistory play(Laggard::keeps_its_blocks);
  play.world().restart(kThree);
  play.run(seconds(2));
  for (const NodeId node : {kOne, kThree}) play.world().crash(node, nullptr);
  for (const NodeId node : {kOne, kThree}) play.world().restart(node);
  play.run(seconds(5));
  EXPECT_TRUE(play.has_true_blocks(kOne));
  EXPECT_TRUE(play.world().status(kOne).repairing);
  play.expect_no_violations();
}

// The checkpoint in its blocks tells node 3 that its state is wrong. It rebuilds the state again
// and again, and forgets each dispute. Node 2 hears no other node.
TEST(OneForgedNode, IsNotCopiedIfItsBlocksContradictTheirCheckpoint) {
  Options options = nodes(3);
  options.limits.checkpoint_bytes = 1;
  ForgedHistory play(Laggard::keeps_its_blocks, options);
  play.world().crash(kOne, nullptr);
  // A forgery from an even height keeps the checkpoints.
  play.world().forge(kThree, Height(play.head.height.value() / 2 * 2 - 6));
  play.world().restart(kThree);
  play.world().restart(kTwo);
  const Height had = play.world().status(kTwo).head.height;
  play.run(seconds(5));
  EXPECT_EQ(play.world().status(kTwo).head.height, had);
  play.expect_no_violations();
}

// Node 1 loses power during the dispute, before its slow disk has synced the blocks that differ. It
// must not fetch the forged ones in their place.
TEST(OneForgedNode, DoesNotReplaceWhatAnHonestNodeLostInACrash) {
  ForgedHistory play(Laggard::keeps_its_blocks);
  play.world().set_instant_disk(kOne, false);
  play.world().restart(kThree);
  play.run(seconds(2));
  play.world().crash(kOne, nullptr);
  play.world().set_instant_disk(kOne, true);
  play.world().restart(kOne);
  ASSERT_FALSE(play.has_true_blocks(kOne));
  play.run(seconds(5));
  const RequestKey read = play.world().read(kOne, "key", kv::Consistency::linearizable, seconds(1));
  play.run(seconds(1));
  EXPECT_NE(play.code_of(read), ErrorCode::ok);

  play.world().restart(kTwo);
  play.lose_disk(kThree);
  EXPECT_TRUE(play.reach(
      [&] {
        const auto nodes = play.world().nodes();
        return std::all_of(nodes.begin(), nodes.end(),
                           [&](NodeId node) { return play.has_true_blocks(node); });
      },
      seconds(10)));
  play.expect_no_violations();
}

// Nodes 1 and 3 do not both notice their conflict. Node 2 hears both, and fetches block by block:
// its blocks do not reach up to the heads that it could compare.
class HalfKnownConflict : public testing::TestWithParam<bool> {};

TEST_P(HalfKnownConflict, KeepsALaggingNodeFromCopyingTheForgedHistory) {
  Options options = nodes(3);
  options.limits.catch_up_bytes = 1;
  ForgedHistory play(Laggard::keeps_its_blocks, options);
  // Either node 1 notices and is elected, so that the heads are at different heights, or neither
  // does.
  play.loses = [one_notices = GetParam()](const InFlight& flight) {
    if (is<paxos::PreVote>(flight)) return !one_notices || flight.from != kOne;
    return (flight.from == kOne && flight.to == kThree) ||
           (!one_notices && flight.from == kThree && flight.to == kOne);
  };
  play.world().restart(kThree);
  play.run(seconds(2));
  play.world().restart(kTwo);
  play.run(seconds(5));
  EXPECT_LT(play.world().status(kTwo).head.height, play.head.height);
  play.expect_no_violations();
}

INSTANTIATE_TEST_SUITE_P(Notices, HalfKnownConflict, testing::Bool());

// While node 1 is away, nobody contradicts node 3: node 2 catches up from it and the two serve.
// What node 2 copied is not a second vote against node 1.
TEST(OneForgedNode, DoesNotOutvoteANodeThatWasAwayWhileItsHistoryWasCopied) {
  ForgedHistory play(Laggard::keeps_its_blocks);
  play.world().disk(kOne).sync_blocks();
  play.world().crash(kOne, nullptr);
  play.world().restart(kThree);
  play.world().restart(kTwo);
  ASSERT_TRUE(play.done(play.put(kTwo, 7, "v"), seconds(10)));
  EXPECT_FALSE(play.has_true_blocks(kTwo));
  play.world().restart(kOne);
  play.run(seconds(5));
  EXPECT_FALSE(play.gave_up);
  EXPECT_TRUE(play.has_true_blocks(kOne));
  for (const NodeId node : play.world().nodes()) {
    EXPECT_TRUE(play.world().status(node).repairing) << name(node);
  }
}

}  // namespace
}  // namespace paxledger::sim
