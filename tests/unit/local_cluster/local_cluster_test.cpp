#include "operations/local_cluster/local_cluster.hpp"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "client/transport/client.hpp"
#include "operations/local_cluster/logs.hpp"
#include "unit/client/fake_node.hpp"
#include "unit/local_cluster/scripted_cluster.hpp"

namespace paxledger::local_cluster {
namespace {

using std::chrono::seconds;

constexpr const char* kRuns = "exec sleep 60";
// Takes half a second to stop, once it has said so.
constexpr const char* kStopsSlowly =
    "trap 'sleep 0.5; exit 0' TERM; echo trapped; while :; do sleep 0.01; done";

class LocalClusterTest : public ScriptedClusterTest {
 protected:
  void TearDown() override {
    EXPECT_TRUE(cluster(kRuns).end_all(true).ok());
    while (::waitpid(-1, nullptr, WNOHANG) > 0) {
    }
    fakes_.clear();
    ScriptedClusterTest::TearDown();
  }

  // Puts fake nodes behind the endpoints of cluster.yaml, which answer every request after
  // `before`.
  void answer(const std::function<void(const wire::ClientRequest&)>& before) {
    const ClusterId id = cluster(kRuns).configuration().cluster_id;
    std::array<std::string, 3> endpoints;
    for (std::string& endpoint : endpoints) {
      fakes_.push_back(std::make_unique<client::FakeNode>(
          [before](const wire::ClientRequest& request) {
            before(request);
            wire::ValueReply reply;
            reply.id = wire::id_of(request);
            return std::optional<wire::ClientReply>(std::move(reply));
          },
          "tcp://127.0.0.1:*", id));
      endpoint = fakes_.back()->endpoint();
    }
    describe(endpoints);
  }

  // Starts a node that never answers, and leaves it running.
  void start_silent(const std::string& script, NodeId node) const {
    const auto observer = cluster(script);
    const auto runs = [&] { return observer.process(node).state == ProcessState::running; };
    EXPECT_EQ(cluster(script, {.interrupted = runs}).start(node).error().code,
              ErrorCode::shutting_down);
  }

  std::vector<std::unique_ptr<client::FakeNode>> fakes_;
};

TEST_F(LocalClusterTest, UpNamesEveryNodeThatEndedWithTheLinesOfThisRun) {
  (void)cluster("echo old; exit 4").up(seconds(10));
  const auto up = cluster("echo reason of \"$4\"; exit 4").up(seconds(10));
  ASSERT_FALSE(up.ok());
  EXPECT_EQ(up.error().code, ErrorCode::io);
  const std::string& message = up.error().message;
  for (const std::string node : {"1", "2", "3"}) {
    EXPECT_NE(message.find("node " + node + " ended with exit code 4"), std::string::npos);
    EXPECT_NE(message.find("reason of " + node), std::string::npos) << message;
  }
  EXPECT_EQ(message.find("old"), std::string::npos) << message;
}

TEST_F(LocalClusterTest, NodesThatLostTheirDisksAreNotStartedWithoutAMajority) {
  auto nodes = cluster("echo \"$@\"; exit 4");
  std::filesystem::create_directories(directory_ / "data/node-1");
  std::ofstream(directory_ / "data/node-1/identity") << "x";
  const auto start = nodes.start(NodeId(2));
  ASSERT_FALSE(start.ok());
  EXPECT_NE(start.error().message.find("1 of 3 did"), std::string::npos) << start.error().message;
  EXPECT_FALSE(std::filesystem::exists(node_log_file(nodes.configuration(), NodeId(2))));
}

TEST_F(LocalClusterTest, ANodeThatFailedBeforeItBeganMayBeginLater) {
  (void)cluster("exit 4").up(seconds(10));
  // Another node has begun meanwhile.
  std::filesystem::create_directories(directory_ / "data/node-1");
  std::ofstream(directory_ / "data/node-1/identity") << "x";
  std::filesystem::remove(directory_ / "data/node-1.never-started");
  auto nodes = cluster("echo \"$@\"; exit 4");
  (void)nodes.up(seconds(10));
  EXPECT_NE(last_lines(node_log_file(nodes.configuration(), NodeId(2)), 1).find("--initialise"),
            std::string::npos);
  EXPECT_EQ(last_lines(node_log_file(nodes.configuration(), NodeId(1)), 1).find("--initialise"),
            std::string::npos);
}

TEST_F(LocalClusterTest, AnInterruptEndsEveryWaitSoon) {
  std::size_t spawned = 0;
  auto nodes = cluster(kRuns, {.interrupted = [&] { return spawned == 3; },
                               .spawned = [&](NodeId, pid_t) { ++spawned; }});
  // This has the default deadline, so it ends before a later request that is waited out.
  const client::FakeNode silent(client::FakeNode::silent());
  client::Options options;
  options.endpoints = {silent.endpoint()};
  const auto witness = client::Client::connect(std::move(options));
  ASSERT_TRUE(witness.ok());
  const auto earlier = (*witness)->get("k");
  EXPECT_EQ(nodes.up(seconds(30)).error().code, ErrorCode::shutting_down);
  EXPECT_EQ(earlier.wait_for(seconds(0)), std::future_status::timeout);
  EXPECT_EQ(spawned, 3u);
}

TEST_F(LocalClusterTest, AStartAfterAnInterruptedStopWaitsForTheOldProcess) {
  auto nodes = cluster(kStopsSlowly, {.interrupted = [] { return true; }});
  const NodeId node(1);
  start_silent(kStopsSlowly, node);
  const auto until = std::chrono::steady_clock::now() + seconds(30);
  while (last_lines(node_log_file(nodes.configuration(), node), 1).find("trapped") ==
         std::string::npos) {
    ASSERT_LT(std::chrono::steady_clock::now(), until);
    ::usleep(1000);
  }
  const pid_t old = nodes.process(node).pid;
  EXPECT_EQ(nodes.stop(node).error().code, ErrorCode::shutting_down);
  ASSERT_EQ(nodes.process(node).pid, old) << "it takes a while to stop";
  // Another object, as in another program, knows of the stop too.
  const auto is_replaced = [&] {
    return nodes.process(node).pid != old && nodes.process(node).pid;
  };
  auto others = cluster(kStopsSlowly, {.interrupted = is_replaced});
  EXPECT_EQ(others.start(node).error().code, ErrorCode::shutting_down);
  EXPECT_NE(others.process(node).pid, old);
}

TEST_F(LocalClusterTest, ANodeThatAnswersAndEndsHasNotStarted) {
  const auto pid = std::make_shared<std::atomic<pid_t>>(0);  // the fake nodes outlive this test
  answer([pid](const wire::ClientRequest&) {
    ::kill(*pid, SIGKILL);
    siginfo_t ended{};
    EXPECT_EQ(::waitid(P_PID, static_cast<id_t>(*pid), &ended, WEXITED | WNOWAIT), 0);
  });
  auto nodes = cluster(kRuns, {.spawned = [pid](NodeId, pid_t spawned) { *pid = spawned; }});
  const auto start = nodes.start(NodeId(2));
  ASSERT_FALSE(start.ok());
  EXPECT_NE(start.error().message.find("node 2 ended with signal 9"), std::string::npos)
      << start.error().message;
}

TEST_F(LocalClusterTest, HealStartsKilledAndResumesPausedNodes) {
  answer([](const wire::ClientRequest&) {});
  auto nodes = cluster(kRuns);
  ASSERT_TRUE(nodes.up(seconds(10)).ok());
  ASSERT_TRUE(nodes.kill(NodeId(2)).ok());
  ASSERT_TRUE(nodes.pause(NodeId(3)).ok());
  EXPECT_EQ(nodes.process(NodeId(2)).state, ProcessState::stopped);
  EXPECT_EQ(nodes.process(NodeId(3)).state, ProcessState::paused);
  const auto healed = nodes.heal(seconds(10));
  EXPECT_TRUE(healed.ok()) << healed.error().message;
  for (const ProcessStatus& each : nodes.processes()) {
    EXPECT_EQ(each.state, ProcessState::running);
  }
  EXPECT_TRUE(nodes.faults()->empty());
}

TEST_F(LocalClusterTest, HealClearsLinksOfNodesThatWereStartedOtherwise) {
  const auto healed = std::make_shared<std::atomic<int>>(0);  // the fake nodes outlive this test
  answer([healed](const wire::ClientRequest& request) {
    const auto* admin = std::get_if<wire::AdminRequest>(&request);
    if (admin != nullptr && admin->argument == R"({"heal": true})") ++*healed;
  });
  const auto done = cluster(kRuns).heal(seconds(10));
  EXPECT_TRUE(done.ok()) << done.error().message;
  EXPECT_EQ(*healed, 3);
}

}  // namespace
}  // namespace paxledger::local_cluster
