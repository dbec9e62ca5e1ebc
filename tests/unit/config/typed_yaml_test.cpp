// cluster.yaml as people write it.
#include <gtest/gtest.h>
#include <pwd.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "network/config/configuration.hpp"

namespace paxledger::config {
namespace {

class TypedYaml : public testing::Test {
 protected:
  void SetUp() override { std::filesystem::create_directories(folder_); }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  [[nodiscard]] Result<Configuration> with(const std::string& more) const {
    return parse_configuration(
        "cluster: demo\nnodes: [{id: 1, peer: 127.0.0.1:1, client: 127.0.0.1:2, http: "
        "127.0.0.1:3}]\n" +
            more,
        folder_ / "cluster.yaml");
  }

  const std::filesystem::path folder_ =
      std::filesystem::path(testing::TempDir()) / ("typed-yaml-" + std::to_string(getpid()));
};

TEST_F(TypedYaml, OwnKeysWinOverMergedOnesAndEarlierOverLater) {
  const auto configuration = with(
      "x-fast: &fast {heartbeat: 10ms, resend: 20ms}\n"
      "x-slow: &slow {<<: {election_timeout: 9s}, heartbeat: 1s, resend: 2s}\n"
      "timing:\n  <<: [*fast, *slow]\n  resend: 30ms\n");
  ASSERT_TRUE(configuration.ok()) << configuration.error().message;
  EXPECT_EQ(configuration->timing.heartbeat_interval, std::chrono::milliseconds(10));
  EXPECT_EQ(configuration->timing.resend_interval, std::chrono::milliseconds(30));
  EXPECT_EQ(configuration->timing.election_timeout, std::chrono::seconds(9));
}

TEST_F(TypedYaml, TakesTheUsualSpellings) {
  const auto configuration = with(
      "fault_injection: Yes\nhistory: 100gb\n"
      "limits: {queue_bytes: 1gb, queue_commands: 10_000, pending_requests: 1e5, window_slots: "
      "0x10, batch_commands: 010}\ntiming: {batch_wait: 0}\n");
  ASSERT_TRUE(configuration.ok()) << configuration.error().message;
  EXPECT_TRUE(configuration->fault_injection);
  EXPECT_EQ(configuration->history.bytes_max, 100'000'000'000U);
  EXPECT_EQ(configuration->limits.queue_bytes_max, 1'000'000'000U);
  EXPECT_EQ(configuration->limits.queue_commands_max, 10'000U);
  EXPECT_EQ(configuration->limits.pending_requests_max, 100'000U);
  EXPECT_EQ(configuration->limits.window_slots, 16U);
  EXPECT_EQ(configuration->limits.batch_commands_max, 10U);
  EXPECT_EQ(configuration->timing.batch_wait_max, Duration::zero());
}

TEST_F(TypedYaml, ARefusalNamesItsCause) {
  for (const auto& [text, cause] : std::vector<std::pair<std::string, std::string>>{
           {"timing:\n\theartbeat: 50ms\n", "Line 4 is indented with a tab"},
           {"timing:\n\u00a0\u00a0heartbeat: 50ms\n", "no-break space"},
           {"timing:\n  heartbeat:50ms\n", "space after the colon"},
           {"timing: {heartbeat:50ms}\n", "needs a space"},
           {"```\n", "Markdown"},
           {"fault_injection = true\n", "key: value"},
           {"timing:\n  heartbeat: “50ms”\n", "typographic quotes"},
           {"timing:\n  resend: 1,5s\n", "with a point"},
           {"timing: {resend: 1s, election_timeout: 1s,5}\n", "with a point"},
           {"timing: {resend: 150}\n", "the unit is missing"},
           {"timing: {resend: 1 fortnight}\n", "\"fortnight\" is unknown"},
           {"timing: &own {<<: *own}\n", "merge key"},
           {"timing: {<<: 5}\n", "to merge"},
           {"timing: {<<: {heartbeats: 1s}}\n", "unknown key"},
           {"limits: {queue_bytes: 64M}\n", "write 64MB or 64MiB"},
           {"limits: {queue_commands: 1.000}\n", "without a comma, a point"},
           {"history: 6m\n", "ambiguous"},
           {"history: 0\n", "the unit is missing"},
           {"data_dir: $STATE/data\n", "only ~ and $HOME"},
           {"archive_dir: /srv/${USER}\n", "only ~ and $HOME"},
           {"data_dir: ~no-such-user/data\n", "there is no user"},
           {"data_dir: “data”\n", "straight quotes"},
       }) {
    const auto configuration = with(text);
    ASSERT_FALSE(configuration.ok()) << text;
    EXPECT_NE(configuration.error().message.find(cause), std::string::npos)
        << configuration.error().message;
  }
}

TEST_F(TypedYaml, ExpandsTheHomeFolder) {
  const char* const set = std::getenv("HOME");
  const std::filesystem::path home = set != nullptr ? set : getpwuid(getuid())->pw_dir;
  for (const std::string start : {"~", "$HOME", "${HOME}"}) {
    EXPECT_EQ(with("data_dir: " + start + "/d")->data_dir, home / "d");
    EXPECT_EQ(with("archive_dir: " + start + "/a")->history.archive_dir, home / "a");
    EXPECT_EQ(with("data_dir: ./" + start + "/d")->data_dir, folder_ / start / "d");
  }
  EXPECT_EQ(with("data_dir: ~root/d")->data_dir, std::string(getpwnam("root")->pw_dir) + "/d");
  EXPECT_FALSE(with("data_dir: ~").ok()) << "that is null in YAML";
}

TEST_F(TypedYaml, DataUnderTheLiteralNameStillOpens) {
  for (const std::string name : {"~/data", "$HOME/data", "$STATE/data"}) {
    std::filesystem::create_directories(folder_ / name / "node-1");
    const auto configuration = with("data_dir: " + name);
    ASSERT_TRUE(configuration.ok()) << configuration.error().message;
    EXPECT_EQ(configuration->data_dir, folder_ / name);
    EXPECT_EQ(configuration->warnings.size(), 1U);
  }
}

TEST_F(TypedYaml, EveryNameOfAClusterSurvivesBeingWritten) {
  for (const char* name : {"null", "NULL", "-", "--", "---", "...", "no", "007", "1e3", ".inf"}) {
    Configuration configuration = *with("");
    configuration.cluster = name;
    configuration.nodes.front().key = std::string(40, 'k');
    const auto again = parse_configuration(configuration.nodes_text(), "nodes.yaml");
    ASSERT_TRUE(again.ok()) << again.error().message;
    EXPECT_EQ(again->cluster, name);
  }
}

}  // namespace
}  // namespace paxledger::config
