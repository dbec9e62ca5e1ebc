#include "operations/local_cluster/start_plan.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "network/wire/peer/peer_messages.hpp"

namespace paxledger::local_cluster {
namespace {

enum class Is { data, running, uninitialized, nothing };

std::vector<NodeData> data_of(const std::vector<Is>& nodes) {
  std::vector<NodeData> result;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    result.push_back({NodeId(static_cast<std::uint32_t>(i + 1)), nodes[i] == Is::running,
                      nodes[i] == Is::data, nodes[i] == Is::uninitialized});
  }
  return result;
}

StartPlan plan(const std::vector<Is>& nodes) {
  std::set<NodeId> all;
  for (const NodeData& of : data_of(nodes)) all.insert(of.node);
  return plan_start(data_of(nodes), all);
}

using Founds = std::map<std::uint32_t, bool>;

// The nodes that are started, and whether they found the cluster.
Founds founds(const StartPlan& plan) {
  Founds founds;
  for (const StartPlan::Step& step : plan.steps) founds[step.node.value()] = step.founds;
  return founds;
}

TEST(StartPlan, ANewClusterBeginsWithAnEmptyHistory) {
  const auto found = plan({Is::nothing, Is::nothing, Is::nothing});
  EXPECT_TRUE(found.is_new);
  EXPECT_EQ(founds(found), (Founds{{1, true}, {2, true}, {3, true}}));
}

TEST(StartPlan, NodesWithDataAreStartedAsTheyAre) {
  EXPECT_EQ(founds(plan({Is::data, Is::data, Is::running})), (Founds{{1, false}, {2, false}}));
}

TEST(StartPlan, ANodeThatNeverBeganBeginsAlsoAfterTheOthers) {
  const auto found = plan({Is::data, Is::uninitialized, Is::data});
  EXPECT_FALSE(found.is_new);
  EXPECT_EQ(founds(found), (Founds{{1, false}, {2, true}, {3, false}}));
}

TEST(StartPlan, ANodeThatMayHaveVotedFetchesTheHistory) {
  for (const Is other : {Is::data, Is::running, Is::uninitialized}) {
    const auto found = plan({other, Is::nothing, Is::data});
    EXPECT_FALSE(founds(found).at(2)) << "beside a node in state " << static_cast<int>(other);
    EXPECT_TRUE(found.lost.empty());
  }
  EXPECT_EQ(plan({Is::running, Is::nothing, Is::nothing}).lost.size(), 2u)
      << "directories that were removed under a running node are no new cluster";
}

TEST(StartPlan, StartsNoNodeWithoutDataThatNoMajorityCouldMakeAVoter) {
  const auto D = Is::data;
  const auto N = Is::nothing;
  EXPECT_EQ(founds(plan({D, N, N})), (Founds{{1, false}}));
  EXPECT_EQ(plan({D, N, N}).lost.size(), 2u);
  EXPECT_EQ(plan({D, D, N, N}).lost.size(), 2u);
  EXPECT_TRUE(plan({D, D, D, N}).lost.empty());
  EXPECT_TRUE(plan({D, D, D, N, N}).lost.empty());
  EXPECT_EQ(plan({D, D, N, N, N}).lost.size(), 3u);
}

class NodeDataTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = (std::filesystem::temp_directory_path() / "paxledger.XXXXXX").string();
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    configuration_.data_dir = pattern;
    configuration_.cluster = "test";
    configuration_.nodes.resize(2);
    configuration_.nodes[0].id = NodeId(1);
    configuration_.nodes[1].id = NodeId(2);
  }
  void TearDown() override { std::filesystem::remove_all(configuration_.data_dir); }

  config::Configuration configuration_;
};

TEST_F(NodeDataTest, OnlyACompleteMarkOfThisNodeAndClusterCounts) {
  const auto is_marked = [&](std::size_t i) {
    return inspect_data(configuration_, {})[i].uninitialized;
  };
  const std::filesystem::path first = configuration_.data_dir / "node-1.never-started";
  EXPECT_FALSE(is_marked(0));
  ASSERT_TRUE(mark_uninitialized(configuration_).ok());
  EXPECT_TRUE(is_marked(0));
  std::filesystem::resize_file(first, 7);
  EXPECT_FALSE(is_marked(0)) << "a torn file proves nothing";
  std::filesystem::copy_file(configuration_.data_dir / "node-2.never-started", first,
                             std::filesystem::copy_options::overwrite_existing);
  EXPECT_FALSE(is_marked(0)) << "the mark of another node";
  configuration_.cluster = "other";
  EXPECT_FALSE(is_marked(1)) << "the mark of another cluster";
}

TEST_F(NodeDataTest, FilesThatANodeDoesNotMakeAreNotData) {
  const auto directory = configuration_.node_directory(NodeId(1));
  const auto has_data = [&] { return inspect_data(configuration_, {})[0].has_data; };
  std::filesystem::create_directories(directory / "lost+found");
  std::filesystem::create_directories(directory / "log");
  std::ofstream(directory / "lock") << "17\n";
  EXPECT_FALSE(has_data());
  std::ofstream(directory / "log/1") << "x";
  EXPECT_TRUE(has_data());
  std::filesystem::remove_all(directory / "log");
  std::ofstream(directory / "identity") << "damaged";
  EXPECT_TRUE(has_data());
}

TEST(StartPlan, FoundsNothingWhileTheClusterServes) {
  const auto plan = plan_start(data_of({Is::nothing}), {NodeId(1)}, true);
  ASSERT_EQ(plan.steps.size(), 1u);
  EXPECT_FALSE(plan.is_new);
  EXPECT_FALSE(plan.steps.front().founds) << "its data was deleted while it runs as a service";
}

TEST(PeerProtocol, OfRunningNodesMustBeTheInstalledOne) {
  const auto check = [](const std::string& status) {
    return check_peer_protocol(NodeId(2), client::NodeStatus::parse(status));
  };
  EXPECT_TRUE(check(R"({"peer_protocol": 9, "versions": {"program": 5, "cluster": 5}})").ok());
  EXPECT_TRUE(check(R"({"peer_protocol": 5, "versions": {"program": 5, "cluster": 1}})").ok());
  EXPECT_FALSE(check(R"({"peer_protocol": 8, "versions": {"program": 4, "cluster": 4}})").ok());
  EXPECT_FALSE(check(R"({"peer_protocol": 5})").ok());
  EXPECT_TRUE(check("").ok()) << "it does not run";
  const auto refused = check(R"({"version": "9", "peer_protocol": 99})");
  ASSERT_FALSE(refused.ok());
  EXPECT_NE(refused.error().message.find("node 2 runs version 9 with peer protocol 99"),
            std::string::npos);
}

}  // namespace
}  // namespace paxledger::local_cluster
