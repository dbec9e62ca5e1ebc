#include "core/engine/catch_up/history_votes.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace paxledger::engine {
namespace {

const Digest kOurs = Digest::from(std::string(32, 'a'));
const Digest kOther = Digest::from(std::string(32, 'b'));

// Node 1 of three stands at height 10.
class HistoryVotesTest : public testing::Test {
 protected:
  void hear(std::uint32_t peer, const Digest& hash, std::uint64_t confirmed) {
    votes_.compare(NodeId(peer), report(10, hash, confirmed), kOurs);
  }
  static paxos::Heartbeat report(std::uint64_t height, const Digest& hash,
                                 std::uint64_t confirmed) {
    paxos::Heartbeat heartbeat;
    heartbeat.head = {Height(height), hash};
    heartbeat.confirmed = Height(confirmed);
    return heartbeat;
  }
  HistoryVotes votes_{3};
};

TEST_F(HistoryVotesTest, GiveUpAHistoryOnlyToAMajority) {
  hear(2, kOther, 10);
  EXPECT_FALSE(votes_.is_outvoted());
  hear(3, kOther, 10);
  EXPECT_TRUE(votes_.is_outvoted());
  EXPECT_EQ(votes_.first_conflict(), Height(10));
}

TEST_F(HistoryVotesTest, FollowTheNodesOfTheCluster) {
  ASSERT_EQ(votes_.quorum(), 2u);
  votes_.set_nodes({NodeId(1), NodeId(2), NodeId(3), NodeId(4)});
  EXPECT_EQ(votes_.quorum(), 3u);
  votes_.contradict(NodeId(2), Height(5), Height(5));
  votes_.set_nodes({NodeId(1), NodeId(3), NodeId(4)});
  EXPECT_FALSE(votes_.first_conflict().has_value()) << "node 2 was removed";
}

TEST_F(HistoryVotesTest, CountNoCopies) {
  hear(2, kOther, 10);
  hear(3, kOther, 4);
  EXPECT_FALSE(votes_.is_outvoted());
  EXPECT_TRUE(votes_.is_disputed(Height(10)));
}

TEST_F(HistoryVotesTest, EndADisputeWhenAMajorityConfirmsThisHistory) {
  EXPECT_FALSE(votes_.is_disputed(Height(10)));
  hear(2, kOther, 10);
  EXPECT_TRUE(votes_.is_disputed(Height(10)));
  hear(3, kOurs, 10);
  EXPECT_FALSE(votes_.is_disputed(Height(10)));
}

// It may have lost its newest blocks in a crash, and still be the one that is right.
TEST_F(HistoryVotesTest, KeepADisputeWhenThePeerReportsLowerHeads) {
  const auto test = [this](Height conflict) {
    votes_.compare(NodeId(2), report(9, kOurs, 9), kOurs);
    EXPECT_EQ(votes_.first_conflict(), conflict);
    paxos::Heartbeat begins_anew = report(9, kOurs, 0);
    begins_anew.repairing = true;
    votes_.compare(NodeId(2), begins_anew, kOurs);
    EXPECT_FALSE(votes_.is_disputed(Height(10)));
  };
  hear(2, kOther, 10);
  test(Height(10));
  votes_.contradict(NodeId(2), Height(10), Height(9));
  test(Height(10));
}

TEST_F(HistoryVotesTest, ConfirmCopiesOnceAMajorityOfOthersDoes) {
  votes_.on_copied(Height(9));
  votes_.on_copied(Height(10));
  EXPECT_EQ(votes_.confirmed(Height(10)), Height(8));
  hear(2, kOurs, 10);
  EXPECT_EQ(votes_.confirmed(Height(10)), Height(8));
  hear(3, kOurs, 10);
  EXPECT_EQ(votes_.confirmed(Height(10)), Height(10));
}

TEST_F(HistoryVotesTest, ConfirmCopiesThatEveryNodeHas) {
  votes_.on_copied(Height(10));
  hear(2, kOurs, 3);
  hear(3, kOurs, 5);
  EXPECT_EQ(votes_.confirmed(Height(10)), Height(10));
}

}  // namespace
}  // namespace paxledger::engine
