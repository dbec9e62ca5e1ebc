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

// Node 3 leads at height 10. Node 2 was asked for blocks, and its link is slow.
class SlowAnswerTest : public CatchUpTest {
 protected:
  SlowAnswerTest() {
    hear_leader(Height(10));
    while (ask(Height(3), 2000) != NodeId(2)) catch_up_.on_blocks(NodeId(3), Height(4), Height(4));
    links_.on_busy({.peer = NodeId(2), .receiving = true}, at(2300));
  }
  void hear_leader(Height head) {
    paxos::Heartbeat heartbeat{.promised = {.node = NodeId(3)}, .leading = true};
    heartbeat.head.height = head;
    election_.on_heard({NodeId(3), kFirstIncarnation}, at(2000));
    election_.on_heartbeat(NodeId(3), heartbeat, at(2000));
    election_.on_leader(heartbeat.promised, at(2000));
  }
};

TEST_F(SlowAnswerTest, IsAwaitedWhileTheLeaderHasProposedNothing) {
  EXPECT_EQ(ask(Height(3), 2300), std::nullopt);
}

TEST_F(SlowAnswerTest, IsAwaitedWhileTheLeaderAdvancesWithoutThisNode) {
  hear_leader(Height(11));
  catch_up_.on_skipped(Slot(12));
  EXPECT_EQ(ask(Height(3), 2300), std::nullopt);
}

TEST_F(SlowAnswerTest, IsReplacedByAnswersOfALeaderThatNeedsThisNode) {
  catch_up_.on_skipped(Slot(11));
  EXPECT_EQ(ask(Height(3), 2299), std::nullopt);
  for (Height own(3); own < Height(9); own = own.next()) {
    EXPECT_EQ(ask(own, 2300), NodeId(3));
    catch_up_.on_progress(at(2300));
    catch_up_.on_blocks(NodeId(3), own.next(), own.next());
  }
  hear_leader(Height(11));
  EXPECT_EQ(ask(Height(9), 2300), NodeId(2)) << "the leader has other work again";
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
