// Quorums, compared with a naive count, and the window of a leader.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/paxos/leader.hpp"
#include "core/paxos/membership.hpp"

namespace paxledger::paxos {
namespace {

std::vector<NodeId> nodes(std::uint32_t count) {
  std::vector<NodeId> all;
  for (std::uint32_t i = 1; i <= count; ++i) all.emplace_back(i);
  return all;
}

std::set<NodeId> subset(const std::vector<NodeId>& all, std::uint32_t bits) {
  std::set<NodeId> chosen;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if ((bits >> i & 1) != 0) chosen.insert(all[i]);
  }
  return chosen;
}

TEST(Membership, AgreesWithANaiveCountOnEverySubset) {
  for (std::uint32_t count = 1; count <= 7; ++count) {
    const auto all = nodes(count);
    const Membership membership(all);
    for (std::uint32_t bits = 0; bits < 1u << count; ++bits) {
      const auto chosen = subset(all, bits);
      EXPECT_EQ(membership.is_quorum(chosen), 2 * chosen.size() > count);
    }
  }
}

TEST(Membership, HasQuorumsThatAlwaysIntersect) {
  for (std::uint32_t count = 1; count <= 6; ++count) {
    const auto all = nodes(count);
    const Membership membership(all);
    for (std::uint32_t a = 0; a < 1u << count; ++a) {
      for (std::uint32_t b = 0; b < 1u << count; ++b) {
        if (membership.is_quorum(subset(all, a)) && membership.is_quorum(subset(all, b))) {
          EXPECT_NE(a & b, 0u);
        }
      }
    }
  }
}

TEST(Membership, DoesNotCountStrangers) {
  const Membership membership(nodes(3));
  EXPECT_FALSE(membership.is_quorum({NodeId(1), NodeId(8), NodeId(9)}));
}

TEST(Membership, TellsTheIncarnationsOfANodeApart) {
  const Membership membership(Epoch(2), {{NodeId(3), Incarnation(9)}, {NodeId(1), Incarnation(1)}});
  EXPECT_TRUE(membership.contains(NodeId(3)));
  EXPECT_TRUE(membership.contains(Member{NodeId(3), Incarnation(9)}));
  EXPECT_FALSE(membership.contains(Member{NodeId(3), kFirstIncarnation}));
}

TEST(Membership, CountsNoVotesBeforeTheLogIsRead) {
  const Membership unknown = Membership::unknown(nodes(3));
  EXPECT_TRUE(unknown.contains(NodeId(2)));
  EXPECT_FALSE(unknown.contains(Member{NodeId(2), kFirstIncarnation}));
}

class LeaderTest : public testing::Test {
 protected:
  void accepted(std::uint32_t node, std::uint64_t slot) {
    leader_.on_accepted(NodeId(node), Slot(slot), membership_, now_);
  }
  std::vector<Slot> unanswered(std::uint32_t node, int ms, std::size_t bytes_max = 1000) {
    return leader_.take_unanswered(NodeId(node), std::chrono::milliseconds(100), bytes_max,
                                   now_ + std::chrono::milliseconds(ms));
  }
  Membership membership_{nodes(3)};
  Leader leader_{Ballot{Epoch(1), Round(1), NodeId(1)}, Slot(5)};
  Instant now_{std::chrono::seconds(1)};
};

TEST_F(LeaderTest, GivesEachSlotOneValueInOrder) {
  EXPECT_EQ(leader_.propose(SharedBytes("a"), now_), Slot(5));
  EXPECT_EQ(leader_.propose(SharedBytes("b"), now_), Slot(6));
  EXPECT_EQ(leader_.next_slot(), Slot(7));
  EXPECT_EQ(leader_.window_bytes(), 2u);
}

TEST_F(LeaderTest, DecidesInSlotOrderWhateverTheOrderOfTheVotes) {
  leader_.propose(SharedBytes("a"), now_);
  leader_.propose(SharedBytes("b"), now_);
  accepted(2, 6);
  accepted(3, 6);
  EXPECT_FALSE(leader_.take_chosen().has_value());
  accepted(1, 5);
  accepted(2, 5);
  EXPECT_EQ(leader_.take_chosen()->slot, Slot(5));
  EXPECT_EQ(leader_.take_chosen()->slot, Slot(6));
  EXPECT_FALSE(leader_.take_chosen().has_value());
  EXPECT_EQ(leader_.window_bytes(), 0u);
}

TEST_F(LeaderTest, DecidesWithoutItselfIfAMajorityOfFollowersAccepted) {
  leader_.propose(SharedBytes("a"), now_);
  accepted(2, 5);
  accepted(3, 5);
  EXPECT_TRUE(leader_.take_chosen().has_value());
}

TEST_F(LeaderTest, IgnoresVotesForSlotsThatItDidNotPropose) {
  leader_.propose(SharedBytes("a"), now_);
  accepted(2, 4);
  accepted(2, 9);
  EXPECT_FALSE(leader_.take_chosen().has_value());
}

TEST_F(LeaderTest, ProposesNothingAboveAMembershipChange) {
  std::map<Slot, AcceptedValue> recovered;
  for (const std::uint64_t slot : {6, 7, 8}) {
    recovered[Slot(slot)] = {Slot(slot), {}, SharedBytes(std::to_string(slot))};
  }
  Leader leader(Ballot{Epoch(1), Round(1), NodeId(1)}, Slot(6), recovered, Slot(7));
  EXPECT_TRUE(leader.is_ending());
  for (const char* value : {"6", "7"}) {
    EXPECT_FALSE(leader.is_ended());
    const auto next = leader.take_recovered();
    ASSERT_TRUE(next.has_value());
    EXPECT_EQ(next->view(), value);
    leader.propose(*next, now_);
  }
  EXPECT_TRUE(leader.is_ended());
}

TEST_F(LeaderTest, SendsAgainLessAndLessOftenToAPeerThatDoesNotAnswer) {
  leader_.propose(SharedBytes("a"), now_);
  accepted(2, 5);
  std::vector<int> resent;
  for (int ms = 0; ms < 2000; ms += 50) {
    EXPECT_TRUE(unanswered(2, ms).empty()) << "it accepted";
    if (unanswered(3, ms) == std::vector<Slot>{Slot(5)}) resent.push_back(ms);
  }
  EXPECT_EQ(resent, (std::vector<int>{100, 300, 700, 1100, 1500, 1900}));
}

TEST_F(LeaderTest, SendsNothingAgainToASlowPeerThatAnswersInOrder) {
  leader_.propose(SharedBytes("a"), now_);
  leader_.propose(SharedBytes("b"), now_);
  now_ = now_ + std::chrono::milliseconds(150);
  accepted(3, 5);
  EXPECT_TRUE(unanswered(3, 50).empty());
  EXPECT_EQ(unanswered(3, 100), std::vector<Slot>{Slot(6)});
}

TEST_F(LeaderTest, AnswersToLaterSlotsPostponeNoResend) {
  const Slot lost = leader_.propose(SharedBytes("lost"), now_);
  std::vector<int> resent;
  for (int ms = 50; ms <= 1300; ms += 50) {
    now_ = now_ + std::chrono::milliseconds(50);
    accepted(3, leader_.propose(SharedBytes("later"), now_).value());
    if (unanswered(3, 0) == std::vector<Slot>{lost}) resent.push_back(ms);
  }
  EXPECT_EQ(resent, (std::vector<int>{100, 200, 300, 500, 700, 900, 1300}));
}

TEST_F(LeaderTest, SendsNothingAgainThatMayBeOnItsWay) {
  const Instant first_sent = now_;
  leader_.propose(SharedBytes("a"), now_);
  now_ = now_ + std::chrono::seconds(1);
  leader_.propose(SharedBytes("b"), now_);
  const auto due = [this](Instant cleared_before) {
    return leader_.take_unanswered(NodeId(2), std::chrono::milliseconds(100), 1000,
                                   now_ + std::chrono::seconds(1), cleared_before);
  };
  EXPECT_TRUE(due(first_sent).empty());
  EXPECT_EQ(due(now_), std::vector<Slot>{Slot(5)});
}

TEST_F(LeaderTest, OnlyVotesForTheOldestSlotAreProgress) {
  leader_.propose(SharedBytes("a"), now_);
  leader_.propose(SharedBytes("b"), now_);
  accepted(1, 5);
  now_ = now_ + std::chrono::seconds(1);
  accepted(1, 5);
  accepted(2, 6);
  EXPECT_EQ(leader_.stalled_for(now_), std::chrono::seconds(1));
  accepted(2, 5);
  EXPECT_EQ(leader_.stalled_for(now_), Duration::zero());
}

TEST_F(LeaderTest, SendsTheOldestSlotsAgainFirstAndNotAllAtOnce) {
  for (int i = 0; i < 5; ++i) leader_.propose(SharedBytes(std::string(100, 'x')), now_);
  EXPECT_EQ(unanswered(2, 100, 250), (std::vector<Slot>{Slot(5), Slot(6)}));
  EXPECT_EQ(unanswered(3, 100, 1), std::vector<Slot>{Slot(5)});
}

// After a partition a whole window may be missing. It is not to take an interval for each part.
TEST_F(LeaderTest, GoesOnSendingAgainAsSoonAsThePeerAnswers) {
  for (int i = 0; i < 6; ++i) leader_.propose(SharedBytes(std::string(100, 'x')), now_);
  now_ = now_ + std::chrono::milliseconds(100);
  EXPECT_EQ(unanswered(2, 0, 250), (std::vector<Slot>{Slot(5), Slot(6)}));
  accepted(2, 5);
  EXPECT_TRUE(unanswered(2, 1, 250).empty()) << "half of it was answered";
  accepted(2, 6);
  accepted(2, 10);
  EXPECT_EQ(unanswered(2, 2, 250), (std::vector<Slot>{Slot(7), Slot(8)}));
  EXPECT_EQ(unanswered(2, 3, 250), std::vector<Slot>{Slot(9)}) << "slot 10 has overtaken it";
  EXPECT_TRUE(unanswered(2, 4, 250).empty());
}

}  // namespace
}  // namespace paxledger::paxos
