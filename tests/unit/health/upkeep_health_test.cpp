#include <nlohmann/json.hpp>

#include "operations/health/upkeep_health.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace paxledger::health {
namespace {

// The reports of three nodes with a whole history, at noon on 2026-02-01.
class UpkeepHealth : public testing::Test {
 protected:
  UpkeepHealth() {
    for (const std::uint32_t node : {1U, 2U, 3U}) {
      change(node, R"({"holes": [], "history_copies": 3, "last_backup": null,
          "history_since": "2026-01-02T09:00:00.000000Z", "has_last_copy": false,
          "scrub": {"interval_s": 604800.0, "completed": "2026-02-01T11:00:00.000000Z"}})");
    }
  }

  void change(std::uint32_t node, std::string_view fields) {
    answers_[node].merge_patch(nlohmann::json::parse(fields));
    reports_[node] = {client::NodeStatus::parse(answers_[node].dump())};
  }

  [[nodiscard]] std::vector<std::string> lines() const {
    using namespace std::chrono_literals;
    const WallTime noon = std::chrono::sys_days(2026y / 2 / 1) + 12h;
    const Health::Upkeep upkeep = summarize_upkeep(reports_, noon);
    std::vector<std::string> all;
    all.reserve(upkeep.lines.size());
    for (const auto& line : upkeep.lines) all.push_back(line.topic + " " + line.text);
    return all;
  }

  std::map<std::uint32_t, nlohmann::json> answers_;
  NodeReports reports_;
};

TEST_F(UpkeepHealth, ShowsTheTimeAtWhichTheHistoryOfAMirrorBegins) {
  change(1, R"({"history_since": "2026-01-01T11:58:30.000000Z", "mirror": {"from": "etcd"}})");
  EXPECT_EQ(lines().front(), "history since 2026-01-01T11:58:30Z, 3 copies");
}

TEST_F(UpkeepHealth, ShowsTheOldestScrubAndTheNewestBackup) {
  change(1, R"({"last_backup": "2026-01-20T05:00:00.000000Z"})");
  change(2, R"({"last_backup": "2026-02-01T05:00:00.000000Z", "counters": {"files_repaired": 1},
                "scrub": {"completed": "2026-02-01T07:30:00.000000Z"}})");
  EXPECT_THAT(lines(), testing::ElementsAre("history since 2026-01-02, 3 copies",
                                            "scrub complete 4 h ago; node 2 repaired 1 file",
                                            "backup 7 h ago"));
}

TEST_F(UpkeepHealth, ANewNodeLowersTheCopiesUntilItHasTheHistory) {
  change(3, R"({"history_copies": 2, "copied_percent": 40, "holes": [{"state": "filling"}],
                "history_since": "2026-02-01T11:00:00.000000Z", "scrub": {"completed": null}})");
  EXPECT_THAT(lines(), testing::ElementsAre("history since 2026-01-02, 2 copies: node 3 has copied "
                                            "40 %. Wait before you replace another node.",
                                            "scrub not complete yet", "backup never"));
  EXPECT_TRUE(upkeep_problems(1, reports_[1]).empty());
}

TEST_F(UpkeepHealth, ALostRangeIsShownOnceWithItsHeightsAndTimes) {
  for (const std::uint32_t node : {1U, 2U, 3U}) {
    change(node, R"({"holes": [{"part": "blocks", "state": "lost", "first": 17, "last": 40,
        "after": "2026-01-03T09:00:00.100000Z", "before": "2026-01-03T09:05:00.200000Z"}]})");
  }
  ASSERT_EQ(lines().size(), 4U);
  EXPECT_EQ(lines()[1], "lost blocks 17 to 40 (2026-01-03T09:00:00Z to 2026-01-03T09:05:00Z)");
}

TEST_F(UpkeepHealth, ClaimsNothingThatTheNodesDoNotReport) {
  reports_[2] = reports_[3] = NodeReport();
  change(1, R"({"history_copies": null})");
  EXPECT_THAT(lines(), testing::ElementsAre("history since 2026-01-02, number of copies unknown",
                                            "scrub complete 1 h ago; off on node 2, node 3",
                                            "backup never"));
  reports_.clear();
  EXPECT_TRUE(lines().empty());
}

TEST_F(UpkeepHealth, WarnsOfALastCopyThatANodeHasOrMayHave) {
  reports_.erase(3);
  EXPECT_FALSE(last_copy_warning(reports_, 3));
  change(2, R"({"holes": [{"part": "index", "state": "waiting", "first": 5, "last": 5}]})");
  EXPECT_EQ(last_copy_warning(reports_, 3),
            "node 3 may have the last copy of what node 2 needs: the index of block 5");
  EXPECT_FALSE(last_copy_warning(reports_, 1));
  change(1, R"({"has_last_copy": true})");
  EXPECT_TRUE(last_copy_warning(reports_, 1));
}

}  // namespace
}  // namespace paxledger::health
