#include "operations/health/health.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operations/local_cluster/edits/resize_plan.hpp"
#include "operations/local_cluster/edits/restart_plan.hpp"

namespace paxledger::health {
namespace {

using nlohmann::json;
using testing::ElementsAre;
using testing::HasSubstr;

// The reports of a healthy cluster that node 1 leads.
class HealthTest : public testing::Test {
 protected:
  HealthTest() { begin(3); }

  void begin(int size) {
    reports_ = json::array();
    for (int id = 1; id <= size; ++id) {
      json& report = reports_.emplace_back(json::parse(R"({"leader": 1, "height": 5000, "epoch": 1,
          "ready": true, "hears_quorum": true, "non_voting": false, "repairing": false,
          "disk_full": false, "lost_writes": null, "version": "1"})"));
      report["node"] = id;
      report["role"] = id == 1 ? "leader" : "follower";
      for (int other = 1; other <= size; ++other) {
        report["voters"].push_back(other);
        if (other == id) continue;
        report["peers"].push_back(
            {{"node", other}, {"heard", true}, {"height", 5000}, {"disk_full", false}});
      }
    }
  }
  json& node(std::size_t id) { return reports_[id - 1]; }
  void set_seen(int id, const char* field, const json& value) {
    for (json& report : reports_) {
      if (!report.contains("peers")) continue;
      for (json& peer : report["peers"]) {
        if (peer["node"] == id) peer[field] = value;
      }
    }
  }
  void set_holdup(std::size_t from, int to, const char* holdup) {
    for (json& peer : node(from)["peers"]) {
      if (peer["node"] == to) peer["holdup"] = holdup;
    }
  }
  void cut(std::size_t a, std::size_t b) {
    for (const auto& [from, to] : {std::pair(a, b), std::pair(b, a)}) {
      for (json& peer : node(from)["peers"]) {
        if (peer["node"] == to) peer["heard"] = false;
      }
    }
  }
  void give_node_3_a_detour() {
    cut(1, 3);
    node(3).update({{"leader", 0}, {"detour", 2}});
  }
  void stop(std::size_t id) { node(id) = {{"node", id}, {"process", "stopped"}}; }
  void make_old(std::size_t id) {
    node(id).erase("disk_full");
    node(id).erase("lost_writes");
    for (json& peer : node(id)["peers"]) peer.erase("disk_full");
  }

  [[nodiscard]] Health health() const { return assess(reports_.dump()); }
  [[nodiscard]] std::vector<std::string> problems() const {
    std::vector<std::string> all;
    for (const auto& each : health().attention) {
      all.push_back(each.kind + " " + std::to_string(each.node));
    }
    return all;
  }

  [[nodiscard]] std::vector<NodeReport> parsed() const {
    std::vector<NodeReport> all;
    for (const json& each : reports_) {
      all.push_back({client::NodeStatus::parse(each.dump()), each.contains("height")});
      all.back().process = each.value("process", "");
    }
    return all;
  }

  json reports_;
};

TEST_F(HealthTest, CountsTheFailuresThatAreLeft) {
  EXPECT_EQ(health().summary(),
            "The cluster takes writes and survives 1 more failure. Nothing needs attention.");
  begin(5);
  EXPECT_EQ(health().survives, 2U);
  stop(4);
  stop(5);
  EXPECT_EQ(health().takes_writes, true);
  EXPECT_EQ(health().summary(),
            "The cluster takes writes and survives no further failure. Needs attention: nodes 4, "
            "5: stopped.");
  stop(3);  // the leader has not noticed yet
  EXPECT_EQ(health().takes_writes, false);
  EXPECT_THAT(health().verdict, HasSubstr("2 of 5 voters can vote, and it needs 3"));
}

TEST_F(HealthTest, CountsTheDaysUntilTheReserveOfADisk) {
  constexpr std::uint64_t kGiB = 1 << 30;
  node(2)["disk_reserve"] = {{"reserve_bytes", 4 * kGiB}, {"stop_bytes", 5 * kGiB}};
  node(2).update({{"growth_bytes_per_day", kGiB}, {"disk_free_bytes", 10 * kGiB}});
  EXPECT_THAT(health().summary(), HasSubstr("reserve of 4096 MiB, within 6 days"));
}

TEST_F(HealthTest, WarnsBeforeAMirrorReachesItsReserve) {
  constexpr std::uint64_t kGiB = 1 << 30;
  node(2)["mirror_disk"] = {{"reserve_bytes", 4 * kGiB}, {"stop_bytes", 5 * kGiB}};
  node(2)["disk_free_bytes"] = 8 * kGiB;
  EXPECT_THAT(problems(), ElementsAre());
  node(2)["growth_bytes_per_day"] = kGiB / 2;
  EXPECT_THAT(problems(), ElementsAre("disk_fills 2"));
  node(2).update({{"growth_bytes_per_day", 0}, {"disk_free_bytes", 6 * kGiB}});
  EXPECT_THAT(health().summary(), HasSubstr("1024 MiB until the mirror stops at its reserve"));
}

TEST_F(HealthTest, AVoterThatRunsIsNoReserveUnlessItWorks) {
  for (const auto& [field, value, kind] :
       {std::tuple<const char*, json, std::string>{"repairing", true, "repairing"},
        {"non_voting", true, "non_voting"},
        {"ready", false, "behind"},
        {"height", 10, "behind"},
        {"leader", 0, "cut_off"},
        {"disk_stalled", true, "disk_stalled"},
        {"disk_full", true, "disk_full"}}) {
    begin(3);
    node(3)[field] = value;
    EXPECT_EQ(health().takes_writes, true) << field;
    EXPECT_EQ(health().survives, 0U) << field;
    EXPECT_THAT(problems(), ElementsAre(kind + " 3"));
  }
}

TEST_F(HealthTest, AMajorityThatNeedsAStalledDiskTakesNoWrites) {
  node(2)["disk_stalled"] = true;
  stop(3);
  EXPECT_EQ(health().takes_writes, false);
  EXPECT_THAT(problems(), ElementsAre("disk_stalled 2", "down 3"));
}

TEST_F(HealthTest, AVoterThatGetsHeartbeatsButNoDataIsNoReserve) {
  for (const bool leader_says_so : {true, false}) {
    begin(3);
    if (leader_says_so) set_holdup(1, 3, "lost_data");
    set_holdup(3, 1, leader_says_so ? "none" : "lost_data");
    node(3)["ready"] = leader_says_so;
    EXPECT_EQ(health().summary(),
              "The cluster takes writes and survives no further failure. Needs attention: nodes 1, "
              "3: only large packets are lost between nodes 1 and 3, check the MTU.");
  }
}

TEST_F(HealthTest, NamesTheNodeThatAllLossyLinksShare) {
  set_holdup(3, 2, "lost_data");
  EXPECT_THAT(problems(), ElementsAre("loses_data 2", "loses_data 3"));
  set_holdup(1, 2, "lost_data");
  EXPECT_EQ(health().advice,
            "Needs attention: node 2: only large packets are lost to or from nodes 1, 3, check the "
            "MTU.");
}

TEST_F(HealthTest, NamesAllEndsOfTiedLinksAndTheNodeWithMostLossyLinksFirst) {
  set_holdup(1, 2, "lost_data");
  set_holdup(1, 3, "lost_data");
  set_holdup(2, 3, "lost_data");
  EXPECT_EQ(health().advice,
            "Needs attention: nodes 1, 2, 3: only large packets are lost between nodes 1 and 2, 1 "
            "and 3, 2 and 3, check the MTU.");
  begin(5);
  for (const int end : {2, 3, 4}) set_holdup(5, end, "lost_data");
  set_holdup(1, 2, "lost_data");
  EXPECT_THAT(problems(), ElementsAre("loses_data 5", "loses_data 2"));
}

TEST_F(HealthTest, SaysThatOnlyALargeWriteStallsUntilTheLeaderIsStalled) {
  set_holdup(1, 3, "lost_data");
  stop(2);
  EXPECT_EQ(health().takes_writes, false);
  EXPECT_THAT(health().verdict, HasSubstr("A large write will stall ALL writes"));
  node(1)["writes_stalled"] = true;
  EXPECT_THAT(health().verdict, HasSubstr("takes NO writes: the data of node 1"));
}

TEST_F(HealthTest, TheReserveHoldsForAnyChoiceOfFailingVoters) {
  cut(2, 3);
  EXPECT_EQ(health().takes_writes, true);
  EXPECT_EQ(health().survives, 0U);
  begin(3);
  set_holdup(2, 3, "lost_data");
  EXPECT_EQ(health().survives, 0U);
  begin(5);
  cut(2, 3);
  EXPECT_EQ(health().survives, 2U);  // Of any three voters, one reaches both others.
  cut(2, 4);
  EXPECT_EQ(health().survives, 1U);  // Nodes 2, 3 and 4 cannot elect.
}

TEST_F(HealthTest, ANodeWithADetourVouchesForALeader) {
  give_node_3_a_detour();
  EXPECT_EQ(health().summary(),
            "The cluster takes writes and survives no further failure. Needs attention: node 3: "
            "cut off from the leader, with a detour through node 2.");
  reports_ = json::array({node(3)});
  EXPECT_EQ(health().takes_writes, true);
  EXPECT_THAT(problems(), ElementsAre("cut_off 3", "unheard 3"));
  reports_.push_back({{"node", 2}, {"process", "stopped"}});
  EXPECT_EQ(health().takes_writes, false);
}

TEST_F(HealthTest, ARestartTakesUnhealthyVotersFirstAndWarnsIfWritesWillStop) {
  const std::vector all = {NodeId(1), NodeId(2), NodeId(3)};
  const auto warning = [&] { return local_cluster::restart_warning(all, parsed()).value_or(""); };
  EXPECT_THAT(local_cluster::unhealthy_voters(all, parsed()), ElementsAre());
  EXPECT_EQ(warning(), "");
  give_node_3_a_detour();
  EXPECT_THAT(local_cluster::unhealthy_voters(all, parsed()), ElementsAre(NodeId(3)));
  EXPECT_THAT(warning(), HasSubstr("writes stop while node 2 restarts"));
  begin(3);
  set_holdup(1, 3, "lost_data");
  EXPECT_THAT(local_cluster::unhealthy_voters(all, parsed()), ElementsAre(NodeId(3)));
  EXPECT_THAT(warning(), testing::AllOf(HasSubstr("node 1 or 2 restarts"), HasSubstr("MTU")));
  begin(5);
  set_holdup(1, 5, "lost_data");
  EXPECT_EQ(warning(), "");
  stop(4);
  EXPECT_THAT(warning(), HasSubstr("node 1 or 2 or 3 restarts"));
}

TEST_F(HealthTest, TakesNoWritesIfTheLeadersDataReachesTooFewVoters) {
  set_holdup(1, 2, "lost_data");
  set_holdup(1, 3, "lost_data");
  set_holdup(3, 1, "lost_data");
  EXPECT_EQ(health().takes_writes, false);
  EXPECT_THAT(problems(), ElementsAre("loses_data 1"));
  set_holdup(1, 2, "none");
  node(2)["disk_stalled"] = true;
  EXPECT_THAT(health().verdict, HasSubstr("the data of node 1, the leader, reaches too few"));
}

TEST_F(HealthTest, TakesNoWritesWhileTheOldestProposalWaitsAndSaysForWhat) {
  set_holdup(1, 2, "slow_link");
  set_holdup(1, 3, "slow_disk");
  node(1)["oldest_proposal_ms"] = 900;
  EXPECT_EQ(health().takes_writes, true);
  node(1)["oldest_proposal_ms"] = 7000;
  EXPECT_EQ(health().verdict,
            "The cluster takes NO writes: the oldest write has waited 7 s for the slow link to "
            "node 2 and the slow disk of node 3.");
  EXPECT_THAT(problems(), ElementsAre("writes_stalled 1"));
  begin(3);
  node(1)["writes_stalled"] = true;
  EXPECT_EQ(health().takes_writes, false);
}

TEST_F(HealthTest, AFollowerWithoutDataDoesNotVouchForWrites) {
  set_holdup(2, 1, "lost_data");
  reports_ = json::array({node(2)});
  EXPECT_EQ(health().takes_writes, std::nullopt);
  EXPECT_THAT(problems(), ElementsAre("loses_data 1", "loses_data 2"));
}

TEST_F(HealthTest, ALeaderWhoseStatusIsLostForItsSizeMayTakeNoWrites) {
  std::vector<NodeReport> reports(1);
  reports[0].node = 1;
  reports[0].answers_only_small = true;
  EXPECT_EQ(assess(reports).advice,
            "Needs attention: node 1: only large packets are lost on the way here, check the MTU.");
  reports.push_back({client::NodeStatus::parse(node(2).dump()), /*is_reachable=*/true});
  EXPECT_EQ(assess(reports).takes_writes, std::nullopt);
}

TEST_F(HealthTest, AStalledThreadNeedsAttentionOnceAndOnlyAStalledDiskCostsTheReserve) {
  node(2)["stalled_threads"] = json::parse(R"([{"name": "archive", "wait_ms": 31000}])");
  EXPECT_THAT(health().advice, HasSubstr("node 2: thread `archive` stalled"));
  EXPECT_EQ(health().survives, 1U);
  node(3)["stalled_threads"] = json::parse(R"([{"name": "blocks", "wait_ms": 6000}])");
  node(3)["disk_stalled"] = true;
  EXPECT_THAT(problems(), ElementsAre("disk_stalled 3", "thread_stalled 2"));
}

TEST_F(HealthTest, ANodeThatIsNoVoterNeitherHelpsNorHarms) {
  node(1)["voters"] = {1, 2};
  EXPECT_EQ(health().survives, 0U);
  stop(3);
  EXPECT_THAT(problems(), ElementsAre());
}

TEST_F(HealthTest, DoesNotBelieveTheFollowersOfALeaderThatIsGone) {
  stop(1);
  EXPECT_EQ(health().takes_writes, false);
  EXPECT_THAT(health().verdict, HasSubstr("no leader"));
}

TEST_F(HealthTest, JudgesByOneFollowerAndListsTheOtherVoters) {
  set_seen(3, "heard", false);
  reports_ = json::array({node(2)});
  EXPECT_EQ(health().takes_writes, true);
  EXPECT_THAT(problems(), ElementsAre("down 3"));
  const auto unlisted = health().unlisted;
  ASSERT_EQ(unlisted.size(), 2U);
  EXPECT_TRUE(unlisted[0].leads && unlisted[0].heard && !unlisted[1].heard);
}

TEST_F(HealthTest, FullDisksStopWritesOnceTheMajorityNeedsThem) {
  node(2)["disk_full"] = node(3)["disk_full"] = true;
  EXPECT_EQ(health().takes_writes, false);
  EXPECT_THAT(health().verdict, HasSubstr("the disks of 2 of 3 voters are full"));
  stop(3);
  set_seen(3, "heard", false);
  EXPECT_EQ(health().takes_writes, std::nullopt);  // until the log of node 2 has no room
}

TEST_F(HealthTest, ClaimsNoMoreThanTheNodesReport) {
  make_old(2);
  make_old(3);
  EXPECT_EQ(health().takes_writes, true);
  node(1)["peers"][0]["disk_full"] = node(1)["peers"][1]["disk_full"] = true;
  EXPECT_EQ(health().takes_writes, false);
  make_old(1);
  EXPECT_EQ(health().takes_writes, std::nullopt);
}

TEST_F(HealthTest, WarnsOfTheLimitOfTheData) {
  node(1).update({{"data_bytes", 81}, {"data_bytes_max", 100}, {"data_limit_node", 2}});
  EXPECT_EQ(health().takes_writes, true);
  EXPECT_THAT(problems(), ElementsAre("data_near_limit 2"));
  node(1)["data_full"] = true;
  EXPECT_EQ(health().takes_writes, false);
  EXPECT_THAT(problems(), ElementsAre("data_full 2"));
}

TEST_F(HealthTest, ADisputeStopsWritesAndAnOutvotedNodeDoesNot) {
  set_seen(3, "conflicting", true);
  EXPECT_EQ(health().takes_writes, true);
  EXPECT_THAT(problems(), ElementsAre("lost_writes 3", "history_differs 1", "history_differs 2"));
  node(1)["repairing"] = true;
  EXPECT_THAT(health().verdict, HasSubstr("NO writes: no majority confirms one history"));
}

TEST_F(HealthTest, ADeletedDirectoryIsNamedInPlaceOfItsEffects) {
  const json deleted = {{"directory_deleted", true}, {"disk_full", true}, {"pruning_error", "x"}};
  node(3).update(deleted);
  EXPECT_EQ(health().takes_writes, true);
  EXPECT_EQ(health().survives, 0U);
  EXPECT_THAT(problems(), ElementsAre("directory_deleted 3"));
  stop(2);  // Unlike on a full disk, the log of node 3 has no room left.
  EXPECT_EQ(health().takes_writes, false);
}

TEST_F(HealthTest, HolesAndFailedChoresNeedAttentionButCostNoReserve) {
  node(2).update(json::parse(R"({"wrong_peers": [3], "scrub": {"error": "a"}, "repair_error": "b",
      "snapshot_error": "c", "pruning_error": "d", "holes": [{"state": "filling"},
      {"state": "waiting"}, {"state": "lost"}, {"state": "lost"}, {"state": "unconfirmed"}]})"));
  EXPECT_EQ(health().survives, 1U);
  EXPECT_THAT(problems(),
              ElementsAre("history_lost 2", "wrong_peer 3", "history_waiting 2",
                          "history_unconfirmed 2", "repair_failed 2", "snapshot_failed 2",
                          "pruning_failed 2", "scrub_failed 2", "history_filling 2"));
}

TEST_F(HealthTest, VotersLeaveOnlyIfThoseThatStayAreHealthyAndKeepTheHistory) {
  begin(5);
  const auto reason = [&] { return local_cluster::why_needed({NodeId(4), NodeId(5)}, parsed()); };
  stop(5);
  EXPECT_EQ(reason(), "");
  node(1)["holes"] = node(2)["holes"] = json::parse(R"([{"state": "filling"}])");
  node(3)["holes"] = json::parse(R"([{"state": "lost"}])");
  EXPECT_EQ(reason(), "");
  node(3)["holes"] = json::parse(R"([{"state": "waiting"}])");
  EXPECT_THAT(reason(), HasSubstr("lack parts of the history"));
  stop(3);
  EXPECT_THAT(reason(), HasSubstr("unlike node 3"));
  begin(1);
  EXPECT_THAT(local_cluster::why_needed({NodeId(1)}, parsed()),
              HasSubstr("no node of the file votes"));
}

TEST_F(HealthTest, KnowsNothingWithoutAnswersUnlessAllNodesAreStopped) {
  for (const char* reports : {"", "[]", "[1, null]", R"([{"node": 1}])", R"([{"node": "x"}])"}) {
    EXPECT_EQ(assess(reports).takes_writes, std::nullopt) << reports;
  }
  EXPECT_EQ(assess(R"([{"node": 1, "process": "stopped"}])").takes_writes, false);
  EXPECT_EQ(assess(R"([{"node": 1, "height": [], "peers": [7], "voters": "x"}])").takes_writes,
            false);
}

}  // namespace
}  // namespace paxledger::health
