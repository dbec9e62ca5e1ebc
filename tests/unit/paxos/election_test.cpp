#include "core/paxos/election.hpp"

#include <gtest/gtest.h>

#include <set>

namespace paxledger::paxos {
namespace {

using std::chrono::milliseconds;

class ElectionTest : public testing::Test {
 protected:
  static Heartbeat heartbeat(bool leading = false) {
    Heartbeat beat;
    beat.promised = {Epoch(1), Round(1), NodeId(2)};
    beat.leading = leading;
    return beat;
  }
  void hear(std::uint32_t node) {
    election_.on_heard({NodeId(node), kFirstIncarnation}, now_);
    election_.on_heartbeat(NodeId(node), heartbeat(), now_);
  }
  void pass(milliseconds time) { now_ = now_ + time; }

  Membership membership_{{NodeId(1), NodeId(2), NodeId(3)}};
  Instant now_{std::chrono::seconds(1)};
  Election election_{NodeId(1), membership_, {milliseconds(50), milliseconds(400)}, Seed{1}, now_};
  Ballot none_;
};

TEST_F(ElectionTest, DoesNotRunWithoutHearingAMajority) {
  pass(milliseconds(5000));
  EXPECT_FALSE(election_.on_timer(now_, none_, true).has_value());
  hear(2);
  pass(milliseconds(300));
  EXPECT_TRUE(election_.on_timer(now_, none_, true).has_value());
}

TEST_F(ElectionTest, DoesNotCountPeersThatDoNotVote) {
  Heartbeat non_voting = heartbeat();
  non_voting.non_voting = true;
  election_.on_heard({NodeId(2), kFirstIncarnation}, now_);
  election_.on_heartbeat(NodeId(2), non_voting, now_);
  EXPECT_FALSE(election_.hears_quorum(now_, true));
  hear(3);
  EXPECT_TRUE(election_.hears_quorum(now_, true));
  EXPECT_FALSE(election_.hears_quorum(now_, false));
}

TEST_F(ElectionTest, CountsAPeerThatVotedBeforeItsNextHeartbeat) {
  Heartbeat non_voting = heartbeat();
  non_voting.non_voting = true;
  election_.on_heard({NodeId(2), kFirstIncarnation}, now_);
  election_.on_heartbeat(NodeId(2), non_voting, now_);
  election_.on_vote(NodeId(2));
  EXPECT_TRUE(election_.hears_quorum(now_, true));
}

TEST_F(ElectionTest, KeepsVotersAsPeersWhateverTheNodesAre) {
  election_.set_peers({NodeId(1), NodeId(2), NodeId(4)});
  ASSERT_EQ(election_.peers().size(), 3u);
  EXPECT_TRUE(election_.peers().contains(NodeId(3)));
  election_.begin_epoch({Epoch(2), {{NodeId(1), kFirstIncarnation}, {NodeId(5), {}}}}, now_);
  EXPECT_TRUE(election_.peers().contains(NodeId(5)));
  election_.set_peers({NodeId(1)});
  EXPECT_EQ(election_.peers().size(), 1u);
}

TEST_F(ElectionTest, ForgetsWhomItHasNotHeardForAnElectionTimeout) {
  hear(2);
  EXPECT_TRUE(election_.hears(NodeId(2), now_));
  pass(milliseconds(400));
  EXPECT_FALSE(election_.hears(NodeId(2), now_));
}

TEST_F(ElectionTest, RefusesAPreVoteWhileItHearsAHealthyLeader) {
  election_.on_leader({Epoch(1), Round(1), NodeId(2)}, now_);
  const PreVote asked{{Epoch(1), Round(9), NodeId(3)}};
  EXPECT_FALSE(election_.answer(asked, now_, none_, true).granted);
  pass(milliseconds(400));
  EXPECT_TRUE(election_.answer(asked, now_, none_, true).granted);
}

TEST_F(ElectionTest, RefusesAPreVoteThatIsNotAboveItsPromiseOrWhileItDoesNotVote) {
  const Ballot promised{Epoch(1), Round(3), NodeId(2)};
  EXPECT_FALSE(election_.answer({{Epoch(1), Round(3), NodeId(1)}}, now_, promised, true).granted);
  EXPECT_TRUE(election_.answer({{Epoch(1), Round(3), NodeId(3)}}, now_, promised, true).granted);
  EXPECT_FALSE(election_.answer({{Epoch(1), Round(4), NodeId(3)}}, now_, promised, false).granted);
}

TEST_F(ElectionTest, WinsThePreVoteWithAMajorityOfGrantsForThatBallot) {
  hear(2);
  pass(milliseconds(300));
  const auto asked = election_.on_timer(now_, none_, true);
  ASSERT_TRUE(asked.has_value());
  EXPECT_FALSE(election_.on_pre_vote_reply(NodeId(2), {asked->ballot, false, none_}));
  EXPECT_FALSE(
      election_.on_pre_vote_reply(NodeId(2), {{Epoch(1), Round(77), NodeId(1)}, true, none_}));
  EXPECT_TRUE(election_.on_pre_vote_reply(NodeId(2), {asked->ballot, true, none_}));
}

TEST_F(ElectionTest, RunsAboveEveryRoundThatItHasSeen) {
  election_.on_round(Round(41));
  hear(2);
  pass(milliseconds(300));
  const auto asked = election_.on_timer(now_, none_, true);
  ASSERT_TRUE(asked.has_value());
  EXPECT_EQ(asked->ballot, (Ballot{Epoch(1), Round(42), NodeId(1)}));
}

TEST_F(ElectionTest, GivesUpALeaderThatSaysThatItNoLongerLeads) {
  election_.on_leader({Epoch(1), Round(1), NodeId(2)}, now_);
  ASSERT_TRUE(election_.hears_healthy_leader(now_));
  election_.on_heartbeat(NodeId(2), heartbeat(false), now_);
  EXPECT_FALSE(election_.hears_healthy_leader(now_));
}

TEST(ElectionTimers, DifferBetweenNodes) {
  const Membership membership({NodeId(1), NodeId(2), NodeId(3)});
  std::set<std::int64_t> deadlines;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const Election election(NodeId(1), membership, {milliseconds(50), milliseconds(400)},
                            Seed{seed}, Instant());
    deadlines.insert(election.deadline().since_origin().count());
  }
  EXPECT_GT(deadlines.size(), 15u);
}

// Two processes with one id, for instance a node and a copy of its machine.
TEST_F(ElectionTest, TellsAnIncarnationOnlyIfNoOtherOneIsHeard) {
  const auto heard = [&] { return election_.incarnation_of(NodeId(2), now_); };
  const auto hears = [&](std::uint64_t incarnation) {
    election_.on_heard({NodeId(2), Incarnation(incarnation)}, now_);
    pass(milliseconds(50));
  };
  for (int i = 0; i < 20; ++i) hears(i % 2 == 0 ? 5 : 6);
  EXPECT_EQ(heard(), std::nullopt);
  for (int i = 0; i < 8; ++i) hears(6);
  EXPECT_EQ(heard(), Incarnation(6));
  pass(milliseconds(400));
  EXPECT_EQ(heard(), std::nullopt) << "it is not heard any more";
}

}  // namespace
}  // namespace paxledger::paxos
