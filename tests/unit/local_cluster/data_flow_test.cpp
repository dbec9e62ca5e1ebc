#include "tools/local_cluster/data_flow.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace paxledger::local_cluster {
namespace {

// Returns the status of node 1, which leads and hears all other voters.
client::NodeStatus leader_of_voters(std::uint32_t count) {
  client::NodeStatus leader;
  leader.node = 1;
  leader.role = "leader";
  leader.voters = {1};
  for (std::uint32_t node = 2; node <= count; ++node) {
    leader.voters.push_back(node);
    client::PeerView& peer = leader.peers.emplace_back();
    peer.node = node;
    peer.heard = true;
  }
  return leader;
}

TEST(RestartWarning, ComesIfTheMajorityWouldNeedAVoterWithoutData) {
  client::NodeStatus three = leader_of_voters(3);
  EXPECT_EQ(restart_warning(three), std::nullopt);
  three.peers.back().holdup = "lost_data";
  EXPECT_THAT(restart_warning(three), testing::Optional(testing::HasSubstr("reach node 3")));

  client::NodeStatus five = leader_of_voters(5);
  five.peers.back().holdup = "lost_data";
  EXPECT_EQ(restart_warning(five), std::nullopt);
  five.peers.front().heard = false;
  EXPECT_TRUE(restart_warning(five).has_value());
}

}  // namespace
}  // namespace paxledger::local_cluster
