#include "operations/health/bus/bus_health.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operations/health/advice.hpp"

namespace paxledger::health {
namespace {

// A front with one entry, whose topic keeps 1,000 messages.
class BusHealthTest : public testing::Test {
 protected:
  FrontReport::Entry& entry() { return report_.fronts[0].entries[0]; }
  kv::TopicStatus& topic() { return report_.topics[0]; }

  [[nodiscard]] Health health() const {
    Health health{.advice = "Nothing needs attention.", .message_bytes_max = 100 << 20};
    for (const kv::TopicStatus& each : report_.topics) health.message_bytes += each.bytes;
    assess_bus(report_, health);
    return health;
  }
  [[nodiscard]] std::string kinds() const {
    std::string all;
    for (const auto& problem : health().attention) all += (all.empty() ? "" : " ") + problem.kind;
    return all;
  }

  BusReport report_{.fronts = {FrontReport::of_answer(R"({"entries": [{"address": "ipc:///bus",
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
      FrontReport::of_answer(R"({"stalled": true, "entries": [{"state": "listening"}]})")};
  EXPECT_EQ(health().advice, "Needs attention: the ZeroMQ front is hung.");
  EXPECT_EQ(health().bus.entries.at(1).back(), "unknown");
}

TEST_F(BusHealthTest, AnotherAnswerIsNotThatOfAFront) {
  for (const char* answer : {"", "[]", "<html>", R"({"node": 1})", R"({"entries": 5})"}) {
    report_.fronts = {FrontReport::of_answer(answer)};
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
  entry().state = zeromq::EntryState::connecting;
  entry().warnings = {"something"};
  EXPECT_EQ(kinds(), "zeromq_blocked zeromq_unconnected zeromq_warning zeromq_lag");
}

TEST_F(BusHealthTest, ACountEndangersABacklogFromHalfOfIt) {
  topic().groups = {{.name = "g", .backlog = 490, .held = 10, .dead = 400}};
  EXPECT_EQ(kinds(), "");
  ++topic().groups[0].backlog;
  EXPECT_EQ(kinds(), "backlog_at_risk");
}

TEST_F(BusHealthTest, ATopicNearItsShareOfTheBudgetIsNamedWithWhatKeepsItsMessages) {
  topic() = {"scans", 70, 0, {.is_default = true}, {{.name = "idle", .backlog = 70}}, 30 << 20};
  EXPECT_EQ(kinds(), "");
  EXPECT_EQ(health().upkeep.lines.at(0).text, "30 MiB of the budget of 100 MiB");
  topic().bytes = 42 << 20;
  EXPECT_EQ(health().attention.at(0).text,
            "topic scans keeps 42 MiB, and takes no more messages at 50 MiB: its group idle, on "
            "which nobody works, has not done 70 messages");
  report_.topics.push_back({.name = "other", .bytes = 16 << 20});
  report_.subscribers = {{.topic = "scans", .name = "s", .lag = 71}};
  EXPECT_EQ(kinds(), "topic_at_budget");
  EXPECT_THAT(health().advice, testing::EndsWith("its subscriber s is behind."));
  topic().messages = 0;
  EXPECT_THAT(health().advice, testing::EndsWith("large messages that are not complete."));
}

TEST_F(BusHealthTest, ABlockedGroupIsNamedWithItsRemedy) {
  topic().groups = {{.name = "g", .backlog = 1, .delayed = 2, .dead = 9, .is_blocked = true}};
  EXPECT_EQ(
      health().advice,
      "Needs attention: group g of topic scans gets no new messages, because failed ones take "
      "too much memory: it has 9 dead letters and 2 messages to retry, see `paxledger topic "
      "scans --dead g`.");
}

TEST_F(BusHealthTest, WhatARetentionTookFromAGroupStaysAsALine) {
  topic().lost = 12;
  EXPECT_EQ(health().upkeep.lines.at(0).text,
            "the retention of topic scans has deleted 12 messages that a group had not done");
}

TEST_F(BusHealthTest, APlaceThatARestoreHasPassedNeedsAttention) {
  report_.subscribers = {{.topic = "scans",
                          .name = "s",
                          .pruning = client::SubscriberStatus::Pruning::overtaken,
                          .is_before_restore = true}};
  EXPECT_THAT(health().advice, testing::HasSubstr("its place is from before a restore"));
}

TEST_F(BusHealthTest, ManySubscribersKeepTheVerdictShortAndOnOneLine) {
  for (int i = 0; i < 50; ++i) {
    report_.subscribers.push_back({.topic = "t",
                                   .name = "a\n" + std::to_string(i),
                                   .pruning = client::SubscriberStatus::Pruning::near});
  }
  EXPECT_EQ(health().attention.size(), 3U);
  EXPECT_THAT(
      health().advice,
      testing::EndsWith("; subscriber a\\x0a2 of topic t: its next message is in the oldest "
                        "quarter of the history, which is pruned first (and 47 more like it)."));
}

TEST_F(BusHealthTest, AFrontThatHoldsMessagesIsOneProblemOnALineOfItsOwn) {
  entry().buffered_messages = 2;
  entry().buffered_bytes = 1 << 20;
  entry().buffered_s = 9;
  entry().is_paused = true;
  report_.fronts[0].entries.resize(5, FrontReport::Entry(entry()));
  topic().groups = {{.name = "g", .backlog = 600}};
  EXPECT_EQ(
      summary_lines(health()),
      " Needs attention:\n"
      "  - the ZeroMQ front waits for the cluster, and has stopped reading: leave it running, "
      "because it has the only copy of 10 messages (5 MiB), up to 9.0 s old\n"
      "  - topic scans keeps only 1000 messages, and its group g has not done 600");
}

TEST_F(BusHealthTest, RefusedPeersAreCountedAndNeedAttentionWhileTheyKeepComing) {
  entry().refused_peers = {{"not_zmtp", 1}};
  entry().refused_peer_age_s = 1;
  EXPECT_EQ(kinds(), "");
  entry().refused_peers["socket_type"] = 11;
  EXPECT_EQ(kinds(), "zeromq_refused");
  entry().refused_peer_age_s = 16;
  EXPECT_EQ(kinds(), "");
  EXPECT_EQ(health().bus.entries.at(1).at(8), "12");
}

TEST_F(BusHealthTest, AGroupWithOldMessagesNeedsAWorker) {
  entry().group = "g";
  topic().groups = {{.name = "g", .backlog = 3, .dead = 1, .oldest_ms = 1000}};
  report_.read_at_ms = 30'000;
  EXPECT_EQ(kinds(), "");
  EXPECT_EQ(health().bus.entries.at(1).back(), "listening, 3 messages waiting, 1 dead letter");
  report_.read_at_ms = 41'000;
  EXPECT_EQ(
      health().advice,
      "Needs attention: group g of topic scans has no worker for 3 messages, up to 40.0 s old.");
  topic().groups[0].held = 1;
  EXPECT_EQ(kinds(), "") << "a worker elsewhere";
  topic().groups[0].held = 0;
  entry().connections["REP"] = 1;
  EXPECT_EQ(kinds(), "");
}

TEST_F(BusHealthTest, AGroupThatATypoHasLeftIsNamedWithItsRemedy) {
  entry().group = "workers";
  entry().connections["PULL"] = 1;
  topic().retention = {.until_acked = true};
  topic().groups = {{.name = "worker", .backlog = 3, .oldest_ms = 1000}, {.name = "workers"}};
  report_.read_at_ms = 41'000;
  EXPECT_THAT(health().advice,
              testing::EndsWith("keeps every later message: if nobody needs it, run "
                                "`paxledger topic scans --delete-group worker`."));
}

TEST_F(BusHealthTest, ATopicThatNobodyReadsGetsARemark) {
  EXPECT_THAT(health().upkeep.lines.at(0).text,
              testing::StartsWith("topic scans has senders, but"));
  entry().connections["SUB"] = 1;
  EXPECT_TRUE(health().upkeep.lines.empty());
}

}  // namespace
}  // namespace paxledger::health
