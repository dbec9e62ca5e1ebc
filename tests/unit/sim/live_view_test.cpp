#include "sim/run/live_view.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "sim/plan/plan_json.hpp"

namespace paxledger::sim {
namespace {

using namespace std::chrono_literals;
using Json = LiveView::Json;

// A simulated cluster, and what its page has been told.
struct Page {
  explicit Page(const std::string& plan)
      : timeline(
            *parse_plan(plan),
            [this](const Event& event) {
              if (view) view->on_event(event);
            },
            true) {
    view = std::make_unique<LiveView>(timeline);
  }

  [[nodiscard]] const Simulation& simulation() const { return timeline.simulation(); }
  [[nodiscard]] std::uint64_t hash() const { return simulation().world().trace_hash(); }
  void go_to(double ms) {
    while (!run({{"action", "go_to"}, {"ms", ms}}).at("arrived").get<bool>()) {
    }
  }

  Json run(const Json& command) { return view->run(command); }

  // The last event of a type.
  Json last(const std::string& type) {
    for (Json& event : view->take_events()) events.push_back(std::move(event));
    for (auto event = events.rbegin(); event != events.rend(); ++event) {
      if ((*event)["type"] == type) return *event;
    }
    return {};
  }
  // Steps until there are messages of this kind, and returns them.
  std::vector<Json> step_until(const std::string& kind) {
    for (int i = 0; i < 1000; ++i) {
      std::vector<Json> found;
      const Json time = last("time");
      for (const Json& flight : time["flights"]) {
        if (flight["kind"] == kind) found.push_back(flight);
      }
      if (!found.empty()) return found;
      run({{"action", "step"}});
    }
    ADD_FAILURE() << "no " << kind;
    return {};
  }

  std::unique_ptr<LiveView> view;
  Timeline timeline;
  std::vector<Json> events;
};

constexpr const char* kQuiet = R"({"seed": 7, "random_faults": false, "work": {"clients": 0}})";

TEST(LiveView, TimeStandsStillUntilPlay) {
  Page page(kQuiet);
  page.view->advance(50ms, 1h);
  EXPECT_EQ(page.timeline.now(), 0s);
  page.run({{"action", "time"}, {"playing", true}});
  page.view->advance(50ms, 1h);
  EXPECT_EQ(page.timeline.now(), 50ms);
  page.view->advance(50ms, 80ms);
  EXPECT_EQ(page.timeline.now(), 80ms);
  page.view->advance(1h, 1h);
  EXPECT_EQ(page.timeline.now(), 180ms);
}

TEST(LiveView, SlowMotionPassesSilenceInRealTime) {
  Page page(kQuiet);
  page.run({{"action", "time"}, {"playing", true}, {"slowdown", 1000}});
  int ticks = 0;
  while (page.last("time")["flights"].empty() && ++ticks < 100) page.view->advance(50ms, 1h);
  EXPECT_GT(page.timeline.now(), 50ms);  // the first election
  const Duration begin = page.timeline.now();
  page.view->advance(10ms, 1h);
  EXPECT_EQ(page.timeline.now() - begin, 10us);
}

TEST(LiveView, ADroppedMessageNeverArrives) {
  Page page(kQuiet);
  for (int i = 0; i < 20; ++i) {
    for (const Json& flight : page.step_until("Prepare")) {
      EXPECT_FALSE(page.run({{"action", "drop"}, {"message", flight["id"]}}).contains("error"));
    }
  }
  for (const NodeId node : page.simulation().world().nodes()) {
    EXPECT_NE(page.simulation().world().status(node).role, engine::Role::leader);
  }
}

TEST(LiveView, MessagesArriveAtOnceOrLater) {
  Page page(kQuiet);
  const auto prepares = page.step_until("Prepare");
  ASSERT_EQ(prepares.size(), 2u);
  const Duration now = page.timeline.now();
  page.run({{"action", "delay"}, {"message", prepares[0]["id"]}});
  page.run({{"action", "deliver"}, {"message", prepares[1]["id"]}});
  const auto& flying = page.simulation().world().in_flight();
  EXPECT_FALSE(flying.contains(prepares[1]["id"].get<std::uint64_t>()));
  const auto delayed = prepares[0]["id"].get<std::uint64_t>();
  page.timeline.run_until(now + 5ms);
  EXPECT_TRUE(flying.contains(delayed));
  page.timeline.run_until(now + 10ms);
  EXPECT_FALSE(flying.contains(delayed));
}

TEST(LiveView, ItsPlanGivesTheSameRunAgain) {
  Page page(R"({"seed": 11, "faults": {"links": true}, "work": {"clients": 2}})");
  const Json prepare = page.step_until("Prepare").front();
  page.run({{"action", "drop"}, {"message", prepare["id"]}});
  page.timeline.run_until(1s);
  page.run({{"action", "links"}, {"links", {{1, 2}, {2, 1}}}, {"fault", {{"block", true}}}});
  page.run({{"action", "step"}});
  page.run({{"action", "restart"}, {"node", 1}});
  page.timeline.run_until(4s);
  Page copy(page.run({{"action", "plan"}})["plan"].get<std::string>());
  copy.timeline.run_until(4s);
  EXPECT_EQ(copy.simulation().world().trace_hash(), page.simulation().world().trace_hash());
  EXPECT_EQ(copy.simulation().faults().size(), page.simulation().faults().size());
}

TEST(LiveView, MessagesToAPausedNodeDoNotKeepTimeSlow) {
  Page page(kQuiet);
  page.step_until("Prepare");
  page.run({{"action", "pause"}, {"node", 1}});
  page.run({{"action", "time"}, {"playing", true}, {"slowdown", 1000}});
  for (int tick = 0; tick < 2000; ++tick) page.view->advance(50ms, 1h);
  EXPECT_GT(page.timeline.now(), 10s);
}

TEST(LiveView, TellsFaultsOfNodesAndLinks) {
  Page page(kQuiet);
  page.run({{"action", "kill"}, {"node", 2}});
  EXPECT_TRUE(std::ranges::any_of(page.view->take_events(), [](const Json& event) {
    return event["type"] == "node" && event["node"] == 2 && event["state"] == "killed";
  }));
  page.run({{"action", "links"}, {"links", {{1, 3}}}, {"fault", {{"delay_ms", 200}}}});
  EXPECT_EQ(page.last("links")["links"][0]["text"], "delay 200.0ms");
  page.run({{"action", "heal"}});
  EXPECT_TRUE(page.last("links")["links"].empty());
  EXPECT_EQ(page.simulation().world().running(NodeId(2)), true);
}

TEST(LiveView, ASlowdownBeyondAllIntegersIsTheSlowest) {
  Page page(kQuiet);
  page.run({{"action", "time"}, {"slowdown", 1e30}});
  EXPECT_EQ(page.last("time")["slowdown"], 100'000);
}

// Plays for three seconds with the demo's writes, and with faults in the middle of instants.
void play_with_faults(Page& page) {
  page.run({{"action", "workload"}, {"on", true}});
  page.run({{"action", "drop"}, {"message", page.step_until("Prepare").front()["id"]}});
  for (int round = 0; round < 6; ++round) {
    page.run({{"action", "time"}, {"playing", true}});
    for (int tick = 0; tick < 10; ++tick) page.view->advance(50ms, 1h);
    for (int step = 0; step < round; ++step) page.run({{"action", "step"}});
    page.run({{"action", "restart"}, {"node", 1 + round % 3}});
  }
}

TEST(LiveView, TheSliderRepeatsTheRunWithItsFaultsAndWrites) {
  for (const char* seed : {"1", "2", "3"}) {
    Page page(std::string(R"({"faults": {"links": true}, "work": {"clients": 2}, "seed": )") +
              seed + "}");
    play_with_faults(page);
    const auto end = page.last("time")["now_ms"].get<double>();
    const std::uint64_t hash = page.hash();
    page.go_to(end / 2);
    const std::uint64_t halfway = page.hash();
    EXPECT_NE(halfway, hash);
    EXPECT_EQ(page.last("time")["end_ms"], end);
    page.go_to(0);
    for (int step = 0; step < 50; ++step) page.run({{"action", "step"}});
    page.go_to(end / 2);
    EXPECT_EQ(page.hash(), halfway);
    page.go_to(1e30);
    EXPECT_EQ(page.last("time")["now_ms"], end);
    EXPECT_EQ(page.hash(), hash);
  }
}

TEST(LiveView, PlayRepeatsTheRecordAndThenContinues) {
  Page page(kQuiet);
  Page straight(kQuiet);
  for (Page* each : {&page, &straight}) {
    each->timeline.run_until(1s);
    each->run({{"action", "kill"}, {"node", 2}});
  }
  page.go_to(500);
  EXPECT_TRUE(page.simulation().world().running(NodeId(2)));
  page.run({{"action", "time"}, {"playing", true}});
  while (page.timeline.now() < 2s) page.view->advance(50ms, 2s);
  straight.timeline.run_until(2s);
  EXPECT_EQ(page.hash(), straight.hash());
}

TEST(LiveView, AfterGoingBackAMessageCanMeetAnotherFate) {
  Page page(kQuiet);
  const Json id = page.step_until("Prepare").front()["id"];
  page.run({{"action", "drop"}, {"message", id}});
  const auto back = page.last("time")["back_ms"].get<double>();
  page.timeline.run_until(1s);
  page.run({{"action", "kill"}, {"node", 2}});

  page.go_to(back);
  EXPECT_TRUE(page.simulation().world().in_flight().contains(id.get<std::uint64_t>()));
  EXPECT_TRUE(page.run({{"action", "kill"}, {"node", 9}}).contains("error"));
  EXPECT_TRUE(page.timeline.is_in_past());
  page.run({{"action", "deliver"}, {"message", id}});
  EXPECT_EQ(page.timeline.end(), page.timeline.now());
  page.timeline.run_until(2s);
  ASSERT_EQ(page.simulation().faults().size(), 1u);
  EXPECT_EQ(page.simulation().faults()[0].fault.kind, FaultKind::deliver);
}

TEST(LiveView, GoingBackLeavesAFailedAssertionBehind) {
  Page page(kQuiet);
  page.timeline.run_until(1s);
  page.view->fail("one and one make three");
  EXPECT_TRUE(page.run({{"action", "step"}}).contains("error"));
  page.go_to(500);
  EXPECT_EQ(page.last("time")["failure"], "");
  EXPECT_FALSE(page.run({{"action", "step"}}).contains("error"));
}

TEST(LiveView, WrongCommandsAreErrors) {
  Page page(kQuiet);
  for (const char* command :
       {"7", "{}", R"({"action": "put"})", R"({"action": "kill", "node": 4})",
        R"({"action": "kill"})", R"({"action": "go_to"})", R"({"action": "go_to", "ms": -1})",
        R"({"action": "go_to", "ms": "x"})", R"({"action": "drop", "message": "x"})",
        R"({"action": "links", "links": [[1, 1]], "fault": {}})",
        R"({"action": "block", "height": 99})", R"({"action": "time", "slowdown": "x"})"}) {
    EXPECT_TRUE(page.run(Json::parse(command)).contains("error")) << command;
  }
}

}  // namespace
}  // namespace paxledger::sim
