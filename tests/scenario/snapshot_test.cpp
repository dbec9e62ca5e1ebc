// Snapshots: their transfer, pruning, and nodes whose state is wrong.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "scenario/play.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Three nodes that write a snapshot every few blocks, and keep as few blocks as they may.
class Pruning : public Serving {
 public:
  Pruning() : Serving(options()) { write(30); }
  ~Pruning() { expect_no_violations(); }

  void write(int count) {
    for (; count > 0; --count) {
      EXPECT_TRUE(done(put(leader(), ++sequence, "true")));
      run(milliseconds(50));
    }
  }

  // Node 3 returns after the others have pruned the blocks that it needs.
  void leave_behind() {
    const Height had = world().status(kThree).head.height;
    world().crash(kThree, nullptr);
    write(80);
    run(seconds(1));
    EXPECT_GT(world().disk(kOne).first_block(), had.next());
    world().restart(kThree);
  }

  RequestKey read(NodeId node) {
    return world().read(node, "key", kv::Consistency::local, seconds(1));
  }

  [[nodiscard]] bool recovers(NodeId node) {
    return reach(
        [&] {
          return !world().has_wrong_state(node) && !world().status(node).repairing &&
                 world().status(node).head.height == world().history().height();
        },
        seconds(10));
  }

  std::uint64_t sequence = 0;

 private:
  static Options options() {
    Options options = nodes(3);
    options.limits.checkpoint_bytes = 1000;
    options.disk = {.block_file_bytes = 1000, .snapshot_piece_bytes = 100, .history_bytes = 1};
    return options;
  }
};

class WrongState : public testing::TestWithParam<std::uint32_t> {};

TEST_P(WrongState, InMemoryIsRebuiltAtTheNextCheckpoint) {
  const NodeId wrong(GetParam());
  Pruning play;
  play.world().corrupt_memory(wrong);
  ASSERT_TRUE(play.done(play.put(kTwo, ++play.sequence, "new")));
  const engine::Prove all{.bytes_max = 1 << 20};
  const RequestKey refused = play.world().prove(wrong, all, seconds(5));
  EXPECT_TRUE(play.done(play.world().prove(kTwo, all, seconds(5))));
  ASSERT_TRUE(play.recovers(wrong));
  EXPECT_EQ(play.code_of(refused), ErrorCode::repairing);
  EXPECT_FALSE(play.world().replica(wrong).applied().store().find("corrupt"));
  EXPECT_TRUE(play.done(play.world().prove(wrong, all, seconds(5))));
}

INSTANTIATE_TEST_SUITE_P(LeaderAndFollower, WrongState, testing::Values(1, 3));

TEST(NewSigningKey, ReachesTheLogAlthoughACheckpointMissedIt) {
  Serving play(nodes(3));
  const auto logged_key = [&] {
    return std::string(play.world().replica(kOne).applied().signing_key(kThree));
  };
  ASSERT_TRUE(play.done(play.world().prove(kOne, {.bytes_max = 1 << 20}, seconds(5))));
  const std::string old_key = logged_key();
  play.loses = [](const InFlight& flight) {
    return flight.from == kThree && is<paxos::CheckpointVote>(flight);
  };
  play.lose_disk(kThree);
  ASSERT_TRUE(play.votes_again(kThree));
  play.run(seconds(1));
  ASSERT_EQ(logged_key(), old_key);
  play.loses = {};
  EXPECT_TRUE(play.reach([&] { return logged_key() != old_key; }, seconds(10)));
}

TEST(ForgedSnapshot, IsNeverServedAlthoughAllItsDigestsMatch) {
  Pruning play;
  play.world().kill(kThree, nullptr);
  play.world().forge_snapshot(kThree, "key");
  play.world().restart(kThree);
  EXPECT_EQ(play.code_of(play.read(kThree)), ErrorCode::repairing);
  EXPECT_EQ(play.code_of(play.put(kThree, 1, "true")), ErrorCode::repairing);
  EXPECT_TRUE(play.world().status(kThree).non_voting);
  ASSERT_TRUE(play.recovers(kThree));
  EXPECT_EQ(play.value_of(play.read(kThree)), "true");
}

// No block on its disk contradicts the snapshot, and it has no other one.
TEST(ForgedSnapshot, IsFoundOutByTheBlocksOfPeers) {
  Pruning play;
  play.leave_behind();
  const auto is_installed = [&] { return play.world().replica(kThree).applied().is_unconfirmed(); };
  ASSERT_TRUE(play.reach(is_installed, seconds(5)));
  play.world().kill(kThree, nullptr);
  play.world().forge_snapshot(kThree, "key");
  play.world().restart(kThree);
  EXPECT_EQ(play.code_of(play.read(kThree)), ErrorCode::repairing);
  ASSERT_TRUE(play.recovers(kThree));
  EXPECT_EQ(play.value_of(play.read(kThree)), "true");
}

TEST(SnapshotTransfer, ContinuesAtAnotherPeerAfterARestart) {
  Pruning play;
  std::vector<std::uint64_t> offsets;
  NodeId asked;
  play.on_sent = [&](const InFlight& flight) {
    if (!is<paxos::FetchSnapshot>(flight)) return;
    offsets.push_back(std::get<paxos::FetchSnapshot>(flight.message).offset);
    asked = flight.to;
  };
  play.leave_behind();
  ASSERT_TRUE(play.reach([&] { return offsets.size() == 5; }, seconds(5)));
  play.world().kill(asked, nullptr);
  play.world().kill(kThree, nullptr);
  play.world().restart(kThree);
  ASSERT_TRUE(play.recovers(kThree));
  EXPECT_EQ(offsets.at(5), offsets[4]);
}

TEST(SnapshotTransfer, EndsAlthoughThePeerWritesNewerSnapshots) {
  Pruning play;
  int requests = 0;
  int installs = 0;
  play.loses = [&](const InFlight& flight) {
    return is<paxos::FetchSnapshot>(flight) && ++requests % 2 == 0;
  };
  play.on_event = [&](const Event& event) { installs += event.name == "install" ? 1 : 0; };
  play.leave_behind();
  play.write(400);
  EXPECT_FALSE(play.world().status(kThree).repairing);
  EXPECT_EQ(installs, 1);
}

TEST(SnapshotTransfer, BringsTheResultsOfSessions) {
  Pruning play;
  play.leave_behind();
  ASSERT_TRUE(play.recovers(kThree));
  const engine::Reply repeated = play.reply_to(play.put(kThree, 35, "true"));
  EXPECT_EQ(std::get<kv::CommandResult>(repeated.what).revision, Revision(35));
}

// Otherwise one forged node and its copy would outvote the honest node
// (core/engine/catch_up/history_votes.hpp).
TEST(SnapshotTransfer, GivesTheHistoryOfThePeerNoSecondVote) {
  Pruning play;
  Height confirmed;
  play.on_sent = [&](const InFlight& flight) {
    if (flight.from != kThree || !is<paxos::Heartbeat>(flight)) return;
    confirmed = std::get<paxos::Heartbeat>(flight.message).confirmed;
  };
  play.leave_behind();
  play.world().cut(kTwo, kThree);
  ASSERT_TRUE(play.recovers(kThree));
  play.run(seconds(1));
  EXPECT_EQ(confirmed, Height(0));
  play.world().mend_all();
  play.run(seconds(1));
  EXPECT_EQ(confirmed, play.world().history().height());
}

}  // namespace
}  // namespace paxledger::sim
