// Catching up asks one question at a time, and never more because of what comes in.
#include "core/engine/catch_up/catch_up.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "core/paxos/election.hpp"
#include "core/paxos/membership.hpp"
#include "unit/engine/engine_fixture.hpp"

namespace paxledger::engine {
namespace {

using std::chrono::milliseconds;

constexpr Duration kRetryInterval = milliseconds(50);
constexpr Duration kAnswerTimeout = milliseconds(300);

// Node 1, which hears node 2 at height 10.
class CatchUpTest : public testing::Test {
 protected:
  CatchUpTest() {
    paxos::Heartbeat heartbeat;
    heartbeat.head.height = Height(10);
    election_.on_heard({NodeId(2), kFirstIncarnation}, at(2000));
    election_.on_heartbeat(NodeId(2), heartbeat, at(2000));
  }
  std::optional<NodeId> ask(Height own, std::int64_t ms) {
    return catch_up_.pick(election_, links_, own, at(ms), true);
  }

  const paxos::Membership membership_{{NodeId(1), NodeId(2), NodeId(3)}};
  paxos::Election election_{
      NodeId(1), membership_, {milliseconds(50), milliseconds(10'000)}, Seed{1}, at(0)};
  Links links_{Timing()};
  CatchUp catch_up_{kRetryInterval, kAnswerTimeout, Seed{1}, at(0)};
};

TEST_F(CatchUpTest, AsksOneQuestionAtATime) {
  EXPECT_EQ(ask(Height(3), 2000), NodeId(2));
  EXPECT_EQ(ask(Height(3), 2001), std::nullopt);
  EXPECT_EQ(ask(Height(3), 2301), NodeId(2)) << "the question or its answer was lost";
}

TEST_F(CatchUpTest, WaitsForAnAnswerThatIsOnItsWay) {
  EXPECT_EQ(ask(Height(3), 2000), NodeId(2));
  links_.on_busy({.peer = NodeId(2), .receiving = true}, at(4000));
  EXPECT_EQ(ask(Height(3), 4000), std::nullopt);
  EXPECT_EQ(ask(Height(3), 4150), NodeId(2)) << "what arrived was something else";
}

// Nodes 2 and 3 are at height 100. An answer of node 2 takes 100 ms, and one of node 3 takes 5.
class UnequalPeersTest : public CatchUpTest {
 protected:
  UnequalPeersTest() { hear_peers(Height(100)); }

  void hear_peers(Height head) {
    paxos::Heartbeat heartbeat;
    heartbeat.head.height = head;
    for (const NodeId peer : {NodeId(2), NodeId(3)}) {
      election_.on_heard({peer, kFirstIncarnation}, at(now_));
      election_.on_heartbeat(peer, heartbeat, at(now_));
    }
  }
  // Fetches 20 blocks, and returns how many of them came from node 2.
  int fetch_blocks() {
    int from_slow_peer = 0;
    for (int block = 0; block < 20; ++block) {
      const NodeId peer = ask(own_, now_).value_or(kNobody);
      from_slow_peer += peer == NodeId(2) ? 1 : 0;
      now_ += peer == NodeId(2) ? 100 : 5;
      own_ = own_.next();
      catch_up_.on_progress(at(now_));
      EXPECT_TRUE(catch_up_.on_blocks(peer, own_, own_));
    }
    return from_slow_peer;
  }

  Height own_;
  std::int64_t now_ = 2000;
};

TEST_F(UnequalPeersTest, TakeTurnsWhileNobodyWaitsForThisNode) {
  EXPECT_EQ(fetch_blocks(), 10);
  EXPECT_EQ(fetch_blocks(), 10);
}

TEST_F(UnequalPeersTest, TheFasterOneServesWhileTheClusterWaitsForThisNode) {
  catch_up_.on_skipped(Slot(101));
  fetch_blocks();
  EXPECT_EQ(fetch_blocks(), 0);
  hear_peers(Height(101));
  EXPECT_EQ(fetch_blocks(), 10);
}

TEST_F(UnequalPeersTest, AnAnswerThatCrawlsDoesNotHoldUpTheCluster) {
  fetch_blocks();
  const NodeId slow = ask(own_, now_).value_or(kNobody);
  links_.on_busy({.peer = slow, .receiving = true}, at(now_ + 500));
  EXPECT_EQ(ask(own_, now_ + 500), std::nullopt);
  catch_up_.on_skipped(Slot(101));
  EXPECT_EQ(ask(own_, now_ + 500), slow == NodeId(2) ? NodeId(3) : NodeId(2));
}

// Node 4 has pruned the next block, and node 2 comes first among those that may have it.
TEST_F(UnequalPeersTest, InsteadOfAPeerThatHasPrunedTheOneThatDidNotAnswerComesLast) {
  const auto ask_instead = [this] {
    return catch_up_.pick_instead_of(NodeId(4), election_, own_, at(now_));
  };
  ASSERT_EQ(ask_instead(), NodeId(2));
  now_ += 300;
  ASSERT_EQ(ask(own_, now_), NodeId(3)) << "the answer of node 2 was lost";
  for (int attempt = 0; attempt < 3; ++attempt) EXPECT_EQ(ask_instead(), NodeId(3));
  EXPECT_EQ(ask_instead(), NodeId(2)) << "it may be the only one that has the block";
}

TEST_F(UnequalPeersTest, InsteadOfAPeerThatHasPrunedTheFasterOneServesWhileTheClusterWaits) {
  catch_up_.on_skipped(Slot(101));
  fetch_blocks();
  EXPECT_EQ(catch_up_.pick_instead_of(NodeId(4), election_, own_, at(now_)), NodeId(3));
}

TEST_F(CatchUpTest, AsksNoPeerWhoseConnectionWasClosed) {
  election_.on_closed(NodeId(2), false, at(2000));
  EXPECT_EQ(ask(Height(3), 2000), std::nullopt);
}

TEST_F(CatchUpTest, AsksOnAtOnceWhenItsQuestionWasAnswered) {
  ASSERT_EQ(ask(Height(3), 2000), NodeId(2));
  catch_up_.on_blocks(NodeId(2), Height(4), Height(6));
  EXPECT_EQ(ask(Height(6), 2001), NodeId(2));
}

TEST_F(CatchUpTest, AsksNothingNewBecauseOfAnswersToOldQuestions) {
  ASSERT_EQ(ask(Height(3), 2000), NodeId(2));
  catch_up_.on_blocks(NodeId(2), Height(2), Height(3));
  catch_up_.on_blocks(NodeId(2), Height(3), Height(3));
  catch_up_.on_blocks(NodeId(3), Height(4), Height(3));
  EXPECT_EQ(ask(Height(3), 2001), std::nullopt);
}

TEST_F(CatchUpTest, AsksOnAtOnceWhenAnotherPeerHasAnsweredTheSameQuestionLate) {
  ASSERT_EQ(ask(Height(3), 2000), NodeId(2));
  catch_up_.on_blocks(NodeId(3), Height(4), Height(6));
  EXPECT_EQ(ask(Height(6), 2001), NodeId(2));
}

TEST_F(CatchUpTest, WaitsAWhileAfterAnAnswerThatWasOfNoUse) {
  ASSERT_EQ(ask(Height(3), 2000), NodeId(2));
  catch_up_.on_blocks(NodeId(2), Height(4), Height(3));
  EXPECT_EQ(ask(Height(3), 2001), std::nullopt);
  EXPECT_EQ(ask(Height(3), 2050), NodeId(2));
}

}  // namespace
}  // namespace paxledger::engine
