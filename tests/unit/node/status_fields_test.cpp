// A node writes its status and a client reads it. A name that differs would silently read as 0.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/transport/node_status.hpp"
#include "servers/node/http/report.hpp"

namespace paxledger::node {
namespace {

using client::NodeStatus;

TEST(StatusFields, AClientReadsWhatTheNodeSaysOfConsensus) {
  Report report;
  report.status.self = report.status.leader = NodeId(2);
  report.status.role = engine::Role::leader;
  report.status.epoch = Epoch(3);
  report.status.head.height = Height(100);
  report.status.voters = {NodeId(1), NodeId(2)};
  engine::PeerStatus& peer = report.status.peers.emplace_back();
  peer.node = NodeId(1);
  peer.heard = peer.disk_full = true;

  const NodeStatus status = NodeStatus::parse(status_json(report));
  EXPECT_TRUE(status.is_ready_leader());
  EXPECT_EQ(status.node, 2U);
  EXPECT_EQ(status.epoch, 3U);
  EXPECT_EQ(status.height, 100U);
  EXPECT_THAT(status.voters, testing::ElementsAre(1U, 2U));
  ASSERT_EQ(status.peers.size(), 1U);
  EXPECT_TRUE(status.peers[0].is_heard());
  EXPECT_TRUE(status.peers[0].has_full_disk());
}

TEST(StatusFields, AClientReadsWhatHoldsWritesUp) {
  Report report;
  report.status.leader = NodeId(1);
  report.status.oldest_proposal_age = std::chrono::seconds(2);
  report.status.is_stalled = report.status.disk_slow = report.status.is_preferred = true;
  engine::PeerStatus& peer = report.status.peers.emplace_back();
  peer.node = NodeId(1);
  peer.is_preferred = true;
  peer.holdup = engine::Holdup::lost_data;

  const NodeStatus status = NodeStatus::parse(status_json(report));
  EXPECT_EQ(status.oldest_proposal_ms, 2000U);
  EXPECT_TRUE(status.writes_stalled && status.disk_slow && status.is_preferred());
  EXPECT_TRUE(status.peers.at(0).loses_data() && status.peers.at(0).is_preferred());
  EXPECT_THAT(status.not_ready_reason, testing::StartsWith("no data: "));
  EXPECT_THAT(metrics_text(report), testing::HasSubstr("oldest_proposal_age_seconds 2\n"));

  peer.holdup = engine::Holdup::none;
  peer.says_data_is_lost = true;
  const NodeStatus receiver = NodeStatus::parse(status_json(report));
  EXPECT_TRUE(receiver.peers.at(0).has_lossy_link());
  EXPECT_FALSE(receiver.is_ready());
}

TEST(StatusFields, AClientReadsWhatTheNodeSaysOfItsDisk) {
  Report report;
  report.status.disk_full = true;
  report.first_block = Height(7);
  report.lost_writes.through = Height(9);
  report.log.latencies = {{0.5, 4}};
  report.upkeep.holes.emplace_back().last = Height(8);
  report.upkeep.scrub_error = "unreadable";

  const NodeStatus status = NodeStatus::parse(status_json(report));
  EXPECT_TRUE(status.has_full_disk());
  EXPECT_EQ(status.first_block, 7U);
  EXPECT_EQ(status.lost_writes.value().height, 9U);
  EXPECT_THAT(status.log_sync.value().buckets, testing::ElementsAre(testing::Pair(0.5, 4U)));
  EXPECT_EQ(status.holes.at(0).last, 8U);
  EXPECT_EQ(status.scrub.error, "unreadable");
}

TEST(StatusFields, ANodeServesAndIsNotReadyWhileItLacksMessagesThatAPeerHas) {
  using State = upkeep::KeptMessages::State;
  Report report;
  report.status.self = report.status.leader = NodeId(1);
  EXPECT_TRUE(NodeStatus::parse(status_json(report)).is_ready());

  report.keeps_messages = true;
  report.upkeep.messages = {.pin = Height(7), .losses = {{"jobs", 2, Revision(4), Revision(5)}}};
  for (const State state :
       {State::unknown, State::copying, State::waiting, State::lost, State::complete}) {
    report.upkeep.messages.state = state;
    const NodeStatus status = NodeStatus::parse(status_json(report));
    EXPECT_EQ(status.is_ready(), state != State::unknown && state != State::copying);
    EXPECT_TRUE(status.is_serving());
    EXPECT_EQ(status.kept_messages.pin, 7U);
    EXPECT_EQ(status.kept_messages.losses.at(0).topic, "jobs");
  }
}

TEST(StatusFields, ANumberOutOfRangeIsUnknown) {
  const auto status = NodeStatus::parse(
      R"({"node": 4294967297, "first_block": 1e30, "keys": -1, "height": 18446744073709551615})");
  EXPECT_EQ(status.node, 0U);
  EXPECT_FALSE(status.first_block.has_value());
  EXPECT_EQ(status.keys, 0U);
  EXPECT_EQ(status.height, UINT64_MAX);
}

TEST(StatusFields, AMissingOrMalformedFieldIsUnknown) {
  const auto status = NodeStatus::parse(R"({"node": 1, "ready": "yes", "peers": [7], "scrub": 1})");
  EXPECT_EQ(status.node, 1U);
  EXPECT_FALSE(status.ready.has_value());
  EXPECT_FALSE(status.disk_full.has_value());
  EXPECT_TRUE(status.peers.empty());
  for (const char* text : {"", "[]", "{"}) EXPECT_FALSE(NodeStatus::parse(text).is_parsed) << text;
}

}  // namespace
}  // namespace paxledger::node
