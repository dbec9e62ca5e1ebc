#include "servers/zeromq/report/report.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "servers/zeromq/monitor/metrics.hpp"

namespace paxledger::zeromq {
namespace {

using testing::HasSubstr;

// The fields that a front of 0.6.0 sends, in its order and spelling.
constexpr std::string_view kReportOfLastRelease =
    R"({"version":"0.6.0","pid":42,"uptime_s":61.500,"stalled":false,"report_age_s":0.100,)"
    R"("cluster_problem":"no majority","entries":[{"address":"ipc:///bus","topic":"scans",)"
    R"("group":"g","subscriber":"s","resend":1,"caught_up":true,"state":"standby",)"
    R"("connections":{"PUB":2,"SUB":4},"waiting_readers":3,"stored":5,"delivered":6,)"
    R"("lag_s":7.250,"buffered_messages":8,"buffered_bytes":9,"buffered_s":10.000,"paused":true,)"
    R"("pauses":11,"refused_messages":{"incomplete":0,"too_large":12,"too_many_frames":0},)"
    R"("refused_message_age_s":13.500,"refused_peers":{"local_user":0,"mechanism":14,)"
    R"("no_greeting":0,"not_zmtp":0,"silent_worker":0,"socket_type":0,"too_many_connections":0,)"
    R"("too_many_prefixes":0},"refused_peer_age_s":null,"last_refusal":"CURVE","gaps":15,)"
    R"("gap_age_s":16.000,"warnings":["w"]}]})";

Report parsed_report(std::string_view text) {
  const auto report = Report::parse(text);
  EXPECT_TRUE(report.has_value()) << text;
  return report.value_or(Report());
}

TEST(FrontReportJson, KeepsEachFieldOfTheLastRelease) {
  const Report report = parsed_report(kReportOfLastRelease);
  const nlohmann::json written = nlohmann::json::parse(report.json()).flatten();
  const nlohmann::json released = nlohmann::json::parse(kReportOfLastRelease).flatten();
  for (const auto& [path, value] : released.items()) EXPECT_EQ(written.at(path), value) << path;
  EXPECT_EQ(report.pid, 42);
  EXPECT_EQ(report.held().messages, 8U);
  EXPECT_EQ(report.entries.at(0).state, EntryState::standby);
  EXPECT_EQ(report.entries.at(0).refused_peers, (Counts{{"mechanism", 14}}));
}

TEST(FrontReportJson, SkipsWhatALaterReleaseAdds) {
  const Report report =
      parsed_report(R"({"new": [1], "entries": [{"new": {}, "state": "new", "stored": 3}]})");
  EXPECT_EQ(report.entries.at(0).state, EntryState::unknown);
  EXPECT_EQ(report.entries.at(0).stored, 3U);
}

TEST(FrontReportJson, RefusesWhatIsNoReport) {
  for (const char* text :
       {"", "null", "[]", "{}", R"({"entries": [)", R"({"entries": {}})", R"({"entries": [5]})",
        R"({"entries": [], "pid": 4294967297})", R"({"entries": [], "stalled": 1})",
        "{\"entries\": [], \"version\": \"\xff\"}"}) {
    EXPECT_FALSE(Report::parse(text)) << text;
  }
  for (const std::string field :
       {R"("buffered_messages": -1)", R"("buffered_messages": 1e30)", R"("buffered_messages": "7")",
        R"("lag_s": null)", R"("gap_age_s": "")", R"("state": 1)", R"("topic": 1)",
        R"("connections": [])", R"("connections": {"PUB": -1})", R"("warnings": [1])"}) {
    EXPECT_FALSE(Report::parse(R"({"entries": [{)" + field + "}]}")) << field;
  }
}

TEST(FrontReportJson, SurvivesDeepNesting) {
  const std::string deep = std::string(200'000, '[') + std::string(200'000, ']');
  EXPECT_TRUE(Report::parse(R"({"a": )" + deep + R"(, "b": 1, "c": 2, "entries": []})"));
  EXPECT_FALSE(Report::parse(R"({"entries": )" + deep + "}"));
}

TEST(FrontReportPages, TextOfAUserStaysText) {
  const Report report{.entries = {{.address = "a", .topic = "t\"\n\xff"}}};
  EXPECT_EQ(parsed_report(report.json()).entries.at(0).topic, "t\"\n\xef\xbf\xbd");
  EXPECT_THAT(front_metrics(report),
              HasSubstr(R"(paxledger_zeromq_paused{entry="a",topic="t\"\\x0a\\xff"} 0)"));
}

TEST(FrontReportPages, ACountOfZeroHasASample) {
  const std::string text = front_metrics(parsed_report(kReportOfLastRelease));
  const std::string labels = R"({entry="ipc:///bus",topic="scans",)";
  EXPECT_THAT(text, HasSubstr("_connections" + labels + "type=\"REP\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("_refused_peers_total" + labels + "reason=\"not_zmtp\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("_refused_peers_total" + labels + "reason=\"mechanism\"} 14\n"));
}

}  // namespace
}  // namespace paxledger::zeromq
