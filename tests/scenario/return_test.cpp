// A new or long absent node votes after a snapshot, unless the blocks could show another history.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

#include "disk/upkeep/status.hpp"
#include "scenario/long_ledger.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(NewNode, AppliesOnlyTheBlocksAfterASnapshotBeforeItVotes) {
  LongLedger play;
  play.write(LongLedger::kManyWrites);
  const Height snapshot =
      std::min(play.world().status(kOne).snapshot, play.world().status(kTwo).snapshot);
  ASSERT_GT(snapshot, Height(LongLedger::kManyWrites));
  play.applied = 0;
  play.lose_disk(kThree);
  ASSERT_TRUE(play.votes_again(kThree));
  EXPECT_EQ(play.installs, 1);
  EXPECT_EQ(play.applied_before_install, 0);
  EXPECT_LE(snapshot.plus(static_cast<std::uint64_t>(play.applied)),
            play.world().status(kThree).head.height);
  play.expect_whole_history();
  EXPECT_EQ(play.world().upkeep_status(kOne).copies, 3U);
}

// On a long link, a node asks again before the first answer is there.
TEST(NewNode, WaitsForTheSnapshotAlthoughTheBlocksArriveTwice) {
  LongLedger play;
  play.write(LongLedger::kManyWrites);
  std::optional<InFlight> blocks;
  bool has_asked = false;
  play.on_sent = [&](const InFlight& flight) {
    if (is<paxos::Blocks>(flight) && flight.to == kThree) blocks = flight;
    has_asked = has_asked || is<paxos::FetchSnapshot>(flight);
  };
  play.applied = 0;
  play.lose_disk(kThree);
  ASSERT_TRUE(play.reach([&] { return has_asked; }, seconds(5)));
  play.inject(blocks->from, kThree, blocks->message);
  ASSERT_TRUE(play.votes_again(kThree));
  EXPECT_EQ(play.installs, 1);
  EXPECT_EQ(play.applied_before_install, 0);
}

TEST(NewNode, AppliesAllBlocksIfNoSnapshotArrives) {
  LongLedger play;
  play.write(LongLedger::kManyWrites);
  play.loses = is<paxos::SnapshotPiece>;
  play.lose_disk(kThree);
  ASSERT_TRUE(play.catches_up());
  play.expect_whole_history();
}

// Node 2 has stopped below the snapshot of node 1, and only node 3 can compare the two.
TEST(NewNode, SkipsTheHeadOfNoPeer) {
  LongLedger play;
  play.world().kill(kTwo, nullptr);
  play.write(LongLedger::kManyWrites);
  play.loses = [](const InFlight& flight) {
    return flight.to == kTwo || (flight.from == kTwo && !is<paxos::Heartbeat>(flight));
  };
  play.world().restart(kTwo);
  play.applied = 0;
  play.lose_disk(kThree);
  ASSERT_TRUE(play.reach([&] { return play.installs > 0; }, seconds(10)));
  EXPECT_GE(play.applied_before_install, play.world().status(kTwo).head.height.value());
}

enum class Missed { snapshots, prune_of_its_blocks, prune_of_later_blocks, change_of_voters };

class AbsentNode : public testing::TestWithParam<std::tuple<Missed, bool>> {};

TEST_P(AbsentNode, VotesAfterASnapshotAndCopiesTheRest) {
  const auto [missed, has_full_disk] = GetParam();
  LongLedger play(missed == Missed::change_of_voters ? 5 : 3);
  play.leave();
  const Height had = play.world().history().height();
  play.write(10);
  if (missed == Missed::prune_of_its_blocks) play.send(kv::Prune{Height(10)});
  if (missed == Missed::prune_of_later_blocks) play.send(kv::Prune{had.plus(5)});
  if (missed == Missed::change_of_voters) {
    play.lose_disk(NodeId(4));
    ASSERT_TRUE(play.votes_again(NodeId(4)));
    const std::vector voters{kOne, kTwo, kThree, NodeId(4)};
    ASSERT_TRUE(play.done(play.world().change_voters(kOne, voters, seconds(5))));
  }
  play.write(LongLedger::kManyWrites);
  play.run(seconds(5));

  play.world().restart(kThree);
  if (has_full_disk) {
    SimulatedDisk& disk = play.world().disk(kThree).disk();
    disk.limit_bytes(disk.bytes_used());
    play.run(seconds(5));
    for (const NodeId node : {kOne, kThree}) {
      EXPECT_EQ(play.world().upkeep_status(node).copies,
                play.world().nodes().size() - (missed == Missed::change_of_voters ? 2 : 1));
    }
    disk.limit_bytes(UINT64_MAX);
    play.world().sync_blocks(kThree);
  }
  ASSERT_TRUE(play.catches_up());
  if (!has_full_disk) {
    EXPECT_EQ(play.installs, 1);
    EXPECT_LT(play.applied, 40);
  }
  play.expect_whole_history();
}

INSTANTIATE_TEST_SUITE_P(
    Misses, AbsentNode,
    testing::Combine(testing::Values(Missed::snapshots, Missed::prune_of_its_blocks,
                                     Missed::prune_of_later_blocks, Missed::change_of_voters),
                     testing::Bool()));

TEST(ReturningNode, GetsARaisedVersionWithTheSnapshot) {
  LongLedger play;
  play.loses = [](const InFlight& flight) {
    return flight.to == kThree && !is<paxos::Heartbeat>(flight);
  };
  for (const NodeId node : play.world().nodes()) {
    play.world().kill(node, nullptr);
    play.world().install(node, kNextVersion);
    play.world().restart(node);
  }
  play.elect(kOne);
  const auto version_of = [&](NodeId node) { return play.world().status(node).versions.cluster; };
  ASSERT_TRUE(play.reach([&] { return version_of(kOne) == kNextVersion; }, seconds(10)));
  play.write(LongLedger::kManyWrites);
  ASSERT_LT(version_of(kThree), kNextVersion);
  play.loses = {};
  ASSERT_TRUE(play.catches_up());
  EXPECT_EQ(play.installs, 1);
  EXPECT_EQ(version_of(kThree), kNextVersion);
  play.expect_whole_history();
}

TEST(ReturningNode, AppliesAFewMissedBlocks) {
  LongLedger play;
  play.leave();
  play.write(10);
  play.world().restart(kThree);
  ASSERT_TRUE(play.catches_up());
  EXPECT_EQ(play.installs, 0);
}

// With one peer, a node can derive the index of an unpruned ledger, but get no majority for it.
TEST(ReturningNode, SkipsBlocksOnlyIfItCanGetAConfirmedIndex) {
  for (const bool is_pruned : {false, true}) {
    SCOPED_TRACE(is_pruned);
    LongLedger play;
    if (is_pruned) play.send(kv::Prune{Height(10)});
    play.run(seconds(10));
    play.leave();
    play.write(LongLedger::kManyWrites);
    play.world().kill(kTwo, nullptr);
    play.world().restart(kThree);
    ASSERT_TRUE(play.catches_up());
    EXPECT_EQ(play.installs, is_pruned ? 0 : 1);
    play.expect_whole_history();
  }
}

// The parameter tells whether node 2 is new, so that it can offer nothing but its snapshot.
class OtherHistory : public testing::TestWithParam<bool> {};

TEST_P(OtherHistory, IsNoticedBeforeASnapshotReplacesIt) {
  LongLedger play;
  play.leave();
  const Height had = play.world().history().height();
  play.write(LongLedger::kManyWrites);
  bool has_offered = !GetParam();
  if (GetParam()) {
    play.loses = is<paxos::UpkeepMessage>;
    play.lose_disk(kTwo);
    play.run(seconds(3));
    ASSERT_GT(play.world().disk(kTwo).first_block(), had.next());
  }
  play.world().forge(kThree, had);
  play.loses = [&](const InFlight& flight) {
    has_offered = has_offered || (flight.from == kTwo && is<paxos::SnapshotPiece>(flight));
    return is<paxos::UpkeepMessage>(flight) || (is<paxos::Blocks>(flight) && !has_offered);
  };
  play.world().restart(kThree);
  const auto has_noticed = [&] {
    return play.gave_up_before_install || play.world().status(kThree).peers.front().conflicting;
  };
  EXPECT_TRUE(play.reach(has_noticed, seconds(10)));
  EXPECT_EQ(play.installs, 0);
}

INSTANTIATE_TEST_SUITE_P(WithANewPeer, OtherHistory, testing::Bool());

// The logged values may be acknowledged writes that the others have lost.
TEST(ReturningNode, ComparesTheValuesInItsLogFirst) {
  LongLedger play;
  while (play.world().disk(kThree).synced().plus(2) >= play.world().history().height()) {
    play.write(1);
  }
  play.world().crash(kThree, nullptr, SimulatedDisk::Unsynced::lost);
  play.write(LongLedger::kManyWrites);
  play.loses = [](const InFlight& flight) { return flight.to == kThree; };
  play.world().restart(kThree);
  const auto logged = static_cast<int>(play.world().replica(kThree).durable().accepted.size());
  ASSERT_GT(logged, 0);
  play.loses = {};
  play.applied = 0;
  ASSERT_TRUE(play.catches_up());
  EXPECT_EQ(play.installs, 1);
  EXPECT_GE(play.applied_before_install, logged);
}

TEST(Copies, LeaveOutANodeThatIsBehind) {
  LongLedger play;
  play.loses = [](const InFlight& flight) {
    return flight.to == kThree && !is<paxos::Heartbeat>(flight) &&
           !is<paxos::UpkeepMessage>(flight);
  };
  const auto expect_copies = [&](std::uint32_t count) {
    play.run(seconds(3));
    for (const NodeId node : play.world().nodes()) {
      EXPECT_EQ(play.world().upkeep_status(node).copies, count);
    }
  };
  play.write(1);
  expect_copies(2);
  play.loses = {};
  expect_copies(3);
}

}  // namespace
}  // namespace paxledger::sim
