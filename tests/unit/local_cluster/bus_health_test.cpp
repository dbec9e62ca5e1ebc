#include "tools/local_cluster/bus/bus_health.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace paxledger::local_cluster {
namespace {

// A front with one entry, whose topic keeps 1,000 messages.
class BusHealthTest : public testing::Test {
 protected:
  FrontReport::Entry& entry() { return report_.fronts[0].entries[0]; }
  kv::TopicStatus& topic() { return report_.topics[0]; }

  [[nodiscard]] Health health() const {
    Health health{.advice = "Nothing needs attention.", .data_bytes_max = 100 << 20};
    assess_bus(report_, health);
    return health;
  }
  [[nodiscard]] std::string kinds() const {
    std::string all;
    for (const auto& problem : health().attention) all += (all.empty() ? "" : " ") + problem.kind;
    return all;
  }

  BusReport report_{.fronts = {FrontReport::parse(R"({"entries": [{"address": "ipc:///bus",
                        "topic": "scans", "state": "listening", "connections": {"PUB": 2}}]})")},
                    .topics = {{.name = "scans", .retention = {.keep = 1000}}}};
};

TEST_F(BusHealthTest, AWorkingEntryHasARowAndNeedsNoAttention) {
  EXPECT_EQ(kinds(), "");
  EXPECT_THAT(health().bus.entries.at(1),
              testing::ElementsAre("ipc:///bus", "scans", "-", "2 PUB", "0", "0", "-", "0", "0",
                                   "listening"));
}

TEST_F(BusHealthTest, TheNumbersOfAHungFrontProveNothing) {
  report_.fronts = {
      FrontReport::parse(R"({"stalled": true, "entries": [{"state": "listening"}]})")};
  EXPECT_EQ(health().advice, "Needs attention: the ZeroMQ front is hung.");
  EXPECT_EQ(health().bus.entries.at(1).back(), "unknown");
}

TEST_F(BusHealthTest, AnotherAnswerIsNotThatOfAFront) {
  for (const char* answer : {"", "[]", "<html>", R"({"node": 1})", R"({"entries": 5})"}) {
    report_.fronts = {FrontReport::parse(answer)};
    EXPECT_EQ(kinds(), "zeromq_down") << answer;
  }
}

TEST_F(BusHealthTest, ALossNeedsAttentionForAnHourAndThenStaysAsALine) {
  entry().refused_messages = {{"too_large", 2}};
  entry().gaps = 1;
  entry().refused_message_age_s = entry().gap_age_s = 3599;
  EXPECT_EQ(kinds(), "zeromq_refused zeromq_gap");
  entry().refused_message_age_s = entry().gap_age_s = 3601;
  EXPECT_EQ(kinds(), "");
  EXPECT_EQ(health().upkeep.lines.at(0).text, "entry ipc:///bus: refused messages: 2 too large");
}

TEST_F(BusHealthTest, AnEntryThatDoesNotFlowNeedsAttention) {
  entry().buffered_s = 4;
  entry().lag_s = 59;
  EXPECT_EQ(kinds(), "");
  entry().buffered_s = 6;
  entry().lag_s = 61;
  entry().state = "connecting";
  entry().warnings = {"something"};
  EXPECT_EQ(kinds(), "zeromq_blocked zeromq_unconnected zeromq_warning zeromq_lag");
}

TEST_F(BusHealthTest, ACountEndangersABacklogFromHalfOfIt) {
  topic().groups = {{.name = "g", .backlog = 490, .held = 10, .dead = 400}};
  EXPECT_EQ(kinds(), "");
  ++topic().groups[0].backlog;
  EXPECT_EQ(kinds(), "backlog_at_risk");
}

TEST_F(BusHealthTest, OnlyTheTopicsOfAFrontNeedARetention) {
  topic().retention = {.until_acked = true};
  EXPECT_EQ(kinds(), "topic_unlimited") << "no group acknowledges";
  topic().name = "other";
  EXPECT_EQ(kinds(), "");
}

TEST_F(BusHealthTest, OnlyALargeTopicIsBlamedForFullData) {
  topic() = {"scans", 70, 0, {.until_acked = true}, {{.name = "idle", .backlog = 70}}};
  report_.topic_bytes["scans"] = 1 << 20;
  EXPECT_EQ(kinds(), "");
  report_.topic_bytes["scans"] = 70 << 20;
  EXPECT_EQ(health().attention.at(0).text,
            "topic scans fills the data with about 70 MiB in 70 messages, of which 70 wait for its "
            "group idle, on which nobody works");
}

TEST_F(BusHealthTest, AnOldPlaceIsNoProblemWhileOnlyResendHoldsItBack) {
  report_.subscribers = {
      {.topic = "scans", .name = "s", .pruning = client::SubscriberStatus::Pruning::overtaken}};
  entry().subscriber = "s";
  entry().resend = 1000;
  EXPECT_EQ(kinds(), "subscriber_overtaken");
  entry().is_caught_up = true;
  EXPECT_EQ(kinds(), "");
  EXPECT_EQ(health().upkeep.lines.size(), 1U);
}

TEST_F(BusHealthTest, ManySubscribersKeepTheVerdictShortAndOnOneLine) {
  report_.subscribers.assign(
      50, {.topic = "t", .name = "a\nb", .pruning = client::SubscriberStatus::Pruning::near});
  EXPECT_EQ(health().advice,
            "Needs attention: subscriber a\\x0ab of topic t: the pruning is about to reach its "
            "place; 47 more of the kind subscriber_near_pruning.");
}

}  // namespace
}  // namespace paxledger::local_cluster
