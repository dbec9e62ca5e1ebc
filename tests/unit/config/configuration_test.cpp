#include "network/config/configuration.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "core/ledger/block.hpp"

namespace paxledger::config {
namespace {

using std::chrono::milliseconds;

constexpr const char* kThreeNodes = R"(cluster: demo
nodes:
  - {id: 1, peer: 127.0.0.1:7201, client: 127.0.0.1:7101, http: 127.0.0.1:7301}
  - {id: 2, peer: 127.0.0.1:7202, client: 127.0.0.1:7102, http: 127.0.0.1:7302}
  - {id: 3, peer: 127.0.0.1:7203, client: 127.0.0.1:7103, http: 127.0.0.1:7303}
)";

Result<Configuration> parse(const std::string& text) {
  return parse_configuration(text, "/etc/paxledger/cluster.yaml");
}

Result<Configuration> parse_with(const std::string& more) {
  return parse(std::string(kThreeNodes) + more);
}

// Says that `text` is refused at `place` ("line:column"), and that the message says each of `said`.
void expect_refusal(const std::string& text, const std::string& place,
                    std::initializer_list<const char*> said) {
  const auto configuration = parse(text);
  ASSERT_FALSE(configuration.ok()) << "accepted:\n" << text;
  const Error& error = configuration.error();
  EXPECT_EQ(error.code, ErrorCode::configuration);
  EXPECT_TRUE(error.message.starts_with("/etc/paxledger/cluster.yaml:" + place + ": found "))
      << error.message;
  EXPECT_NE(error.message.find("expected "), std::string::npos) << error.message;
  for (const char* each : said) {
    EXPECT_NE(error.message.find(each), std::string::npos)
        << "no " << each << " in " << error.message;
  }
}

// The same of the three nodes' configuration and `more`, whose first line is line 6.
void expect_refusal_of(const std::string& more, const std::string& place,
                       std::initializer_list<const char*> said) {
  expect_refusal(std::string(kThreeNodes) + more, place, said);
}

std::string node_line(int id, const std::string& peer, const std::string& client,
                      const std::string& http) {
  return "  - {id: " + std::to_string(id) + ", peer: " + peer + ", client: " + client +
         ", http: " + http + "}\n";
}

TEST(Configuration, HistoryIsKeptOrLimitedByAgeOrSize) {
  const HistorySettings kept = parse_with("history: keep")->history;
  EXPECT_FALSE(kept.age_max || kept.bytes_max);
  EXPECT_EQ(parse_with("history: 30d")->history.age_max, std::chrono::hours(720));
  EXPECT_EQ(parse_with("history: 100GB")->history.bytes_max, 100'000'000'000U);
  EXPECT_EQ(parse_with("archive_dir: old")->archive_directory(NodeId(2)),
            "/etc/paxledger/old/node-2");
  expect_refusal(std::string(kThreeNodes) + "history: 30", "6:10", {"30d", "100GB"});
  expect_refusal(std::string(kThreeNodes) + "archive_dir: data/", "6:14", {"data_dir"});
}

TEST(Configuration, TheScrubIsWeeklyUnlessItIsSetOrOff) {
  EXPECT_EQ(parse(kThreeNodes)->history.scrub_interval, std::chrono::hours(168));
  EXPECT_EQ(parse_with("scrub: 12h")->history.scrub_interval, std::chrono::hours(12));
  EXPECT_FALSE(parse_with("scrub: Off")->history.scrub_interval);
  for (const std::string wrong : {"7", "0", "10ms", "weekly", "true"}) {
    expect_refusal(std::string(kThreeNodes) + "scrub: " + wrong, "6:8", {"off", "7d"});
  }
}

TEST(Configuration, ReadsTheSmallestFileWithDefaultsForTheRest) {
  const auto configuration = parse(kThreeNodes);
  ASSERT_TRUE(configuration.ok()) << configuration.error().message;
  EXPECT_EQ(configuration->cluster, "demo");
  EXPECT_EQ(configuration->cluster_id, ledger::cluster_id("demo"));
  EXPECT_EQ(configuration->data_dir, "/etc/paxledger/data");
  EXPECT_EQ(configuration->node_directory(NodeId(2)), "/etc/paxledger/data/node-2");
  EXPECT_EQ(configuration->node_ids(), (std::vector{NodeId(1), NodeId(2), NodeId(3)}));
  ASSERT_NE(configuration->find(NodeId(2)), nullptr);
  EXPECT_EQ(configuration->find(NodeId(2))->peer.tcp(), "tcp://127.0.0.1:7202");
  EXPECT_EQ(configuration->find(NodeId(2))->client.tcp(), "tcp://127.0.0.1:7102");
  EXPECT_EQ(configuration->find(NodeId(2))->http.http(), "http://127.0.0.1:7302");
  EXPECT_EQ(configuration->find(NodeId(4)), nullptr);
  EXPECT_FALSE(configuration->fault_injection);
  EXPECT_EQ(configuration->timing.heartbeat_interval, Timing{}.heartbeat_interval);
  EXPECT_TRUE(configuration->warnings.empty());
}

TEST(Configuration, RemembersTheOrderOfTheNodesInTheFile) {
  const auto line = [](int id) {
    const std::string host = "127.0.0." + std::to_string(id);
    return node_line(id, host + ":7201", host + ":7101", host + ":7301");
  };
  auto configuration = parse("cluster: demo\nnodes:\n" + line(5) + line(2) + line(3));
  ASSERT_TRUE(configuration.ok()) << configuration.error().message;
  EXPECT_EQ(configuration->node_ids(), (std::vector{NodeId(2), NodeId(3), NodeId(5)}));
  EXPECT_EQ(configuration->order_of_nodes(), (std::vector<std::size_t>{2, 0, 1}));

  // A newer list has lost node 3, and has got node 1.
  configuration->nodes = parse("cluster: demo\nnodes:\n" + line(1) + line(2) + line(5))->nodes;
  EXPECT_EQ(configuration->order_of_nodes(), (std::vector<std::size_t>{2, 1, 0}));
}

TEST(Configuration, ReadsEveryKey) {
  const auto configuration = parse_with(R"(data_dir: /var/lib/paxledger
timing: {heartbeat: 20ms, election_timeout: 1s, resend: 100ms, batch_wait: 300us}
limits:
  batch_bytes: 512KiB
  batch_commands: 100
  window_slots: 8
  window_bytes: 4MiB
  queue_commands: 1000
  queue_bytes: 32MB
  pending_requests: 2000
  catch_up_bytes: 256KiB
  client_outstanding: 64
  log_segment: 16MiB
  block_file: 8MiB
ledger: {work_bits: 12}
fault_injection: true
)");
  ASSERT_TRUE(configuration.ok()) << configuration.error().message;
  EXPECT_EQ(configuration->data_dir, "/var/lib/paxledger");
  EXPECT_EQ(configuration->service.client_outstanding, 64u);
  EXPECT_EQ(configuration->service.log_segment_bytes, 16u << 20);
  EXPECT_EQ(configuration->service.block_file_bytes, 8u << 20);
  EXPECT_TRUE(configuration->fault_injection);
  const Configuration& settings = *configuration;
  EXPECT_EQ(settings.cluster_id, ledger::cluster_id("demo"));
  EXPECT_EQ(settings.timing.heartbeat_interval, milliseconds(20));
  EXPECT_EQ(settings.timing.election_timeout, milliseconds(1000));
  EXPECT_EQ(settings.timing.resend_interval, milliseconds(100));
  EXPECT_EQ(settings.timing.batch_wait_max, std::chrono::microseconds(300));
  EXPECT_EQ(settings.limits.batch_bytes_max, 512u << 10);
  EXPECT_EQ(settings.limits.batch_commands_max, 100u);
  EXPECT_EQ(settings.limits.window_slots, 8u);
  EXPECT_EQ(settings.limits.window_bytes, 4u << 20);
  EXPECT_EQ(settings.limits.queue_commands_max, 1000u);
  EXPECT_EQ(settings.limits.queue_bytes_max, 32'000'000u);
  EXPECT_EQ(settings.limits.pending_requests_max, 2000u);
  EXPECT_EQ(settings.limits.catch_up_bytes, 256u << 10);
  EXPECT_EQ(settings.work_bits, 12);
}

TEST(Configuration, TakesAddressesWithAndWithoutTheirScheme) {
  const auto configuration =
      parse("cluster: demo\nnodes:\n" +
            node_line(1, "tcp://127.0.0.1:7201", "localhost:7101", "http://127.3.2.1:7301"));
  ASSERT_TRUE(configuration.ok()) << configuration.error().message;
  EXPECT_EQ(configuration->nodes[0].peer, (Address{"127.0.0.1", 7201}));
  EXPECT_EQ(configuration->nodes[0].client, (Address{"127.0.0.1", 7101}));
  EXPECT_EQ(configuration->nodes[0].http, (Address{"127.3.2.1", 7301}));
}

TEST(Configuration, AnEmptyMappingMeansItsDefaults) {
  EXPECT_TRUE(parse_with("timing: {}\nlimits: {}\nledger: {}\n").ok());
}

TEST(Configuration, RefusesAnUnknownKeyAndNamesTheNearestKnownOne) {
  expect_refusal_of("timming: {}\n", "6:1", {"unknown key \"timming\"", "perhaps \"timing\""});
  expect_refusal_of("timing:\n  heart_beat: 50ms\n", "7:3", {"in timing", "perhaps \"heartbeat\""});
  expect_refusal_of("limits: {batch_byte: 1MiB}\n", "6:10", {"perhaps \"batch_bytes\""});
  expect_refusal_of("ledger: {difficulty: 3}\n", "6:10", {"\"difficulty\"", "work_bits"});
  expect_refusal("cluster: demo\nnodes:\n  - {id: 1, pear: 127.0.0.1:1}\n", "3:13",
                 {"perhaps \"peer\""});
}

TEST(Configuration, RefusesAKeyThatStandsTwice) {
  expect_refusal_of("cluster: other\n", "6:1", {"\"cluster\"", "a second time"});
  expect_refusal_of("timing: {heartbeat: 50ms, heartbeat: 60ms}\n", "6:27", {"\"heartbeat\""});
}

TEST(Configuration, RefusesAWrongType) {
  expect_refusal("cluster: [demo]\nnodes: []\n", "1:10", {"a list", "a text"});
  expect_refusal("cluster: demo\nnodes: three\n", "2:8", {"\"three\"", "a list of 1 to 9 nodes"});
  expect_refusal("cluster: demo\nnodes:\n  - 1\n", "3:5", {"\"1\"", "id, peer, client, http"});
  expect_refusal("- demo\n", "1:1", {"a list", "a mapping with the keys cluster"});
  expect_refusal_of("timing: 50ms\n", "6:9", {"\"50ms\"", "heartbeat"});
  expect_refusal_of("fault_injection: maybe\n", "6:18", {"\"maybe\"", "true or false"});
  expect_refusal_of("limits: {window_slots: many}\n", "6:24", {"\"many\"", "from 1 to 4096"});
  expect_refusal_of("limits: {window_slots: {a: 1}}\n", "6:24", {"a mapping", "a whole number"});
}

TEST(Configuration, RefusesAValueOutOfItsBounds) {
  expect_refusal_of("timing: {heartbeat: 50}\n", "6:21", {"\"50\"", "a duration from 1ms to 1min"});
  expect_refusal_of("timing: {heartbeat: 0ms}\n", "6:21", {"\"0ms\""});
  expect_refusal_of("limits: {batch_bytes: 1GiB}\n", "6:23", {"a size from 4KiB to 2MiB"});
  expect_refusal_of("limits: {window_slots: 0}\n", "6:24", {"from 1 to 4096"});
  expect_refusal_of("limits: {window_slots: -1}\n", "6:24", {"from 1 to 4096"});
  expect_refusal_of("ledger: {work_bits: 25}\n", "6:21", {"from 0 to 24"});
  expect_refusal_of("data_dir: ''\n", "6:11", {"empty data_dir"});
}

TEST(Configuration, RefusesABatchWaitAboveHalfOfAResend) {
  expect_refusal_of("timing: {resend: 10ms, batch_wait: 6ms}\n", "6:36",
                    {"longer than half of resend"});
}

TEST(Configuration, RefusesAnElectionTimeoutBelowThreeHeartbeats) {
  expect_refusal_of("timing: {heartbeat: 200ms, election_timeout: 500ms}\n", "6:46",
                    {"three heartbeats"});
  expect_refusal_of("timing: {heartbeat: 1s}\n", "6:9", {"three heartbeats"});
  EXPECT_TRUE(parse_with("timing: {heartbeat: 100ms, election_timeout: 300ms}\n").ok());
}

TEST(Configuration, RefusesAMissingNameOrMissingNodes) {
  expect_refusal("nodes: [{id: 1}]\n", "1:1", {"no \"cluster\"", "the cluster's name"});
  expect_refusal("nodes: []\n", "1:8", {"an empty list for nodes", "or their number"});
  expect_refusal("nodes:\n", "1:1", {"no value for \"nodes\"", "or their number"});
  expect_refusal("cluster: demo\n", "1:1", {"no \"nodes\"", "a list of 1 to 9 nodes"});
  expect_refusal("cluster: demo\nnodes: []\n", "2:8", {"an empty list"});
  expect_refusal("", "1:1", {"an empty file", "cluster and nodes"});
  expect_refusal("cluster: demo\nnodes:\n  - {id: 1, peer: 127.0.0.1:7201, http: 127.0.0.1:7301}\n",
                 "3:5", {"no \"client\""});
  expect_refusal("cluster: demo\nnodes:\n  - {peer: 127.0.0.1:7201}\n", "3:5", {"no \"id\""});
}

TEST(Configuration, RefusesAClusterNameThatIsNone) {
  expect_refusal("cluster: 'a b'\n", "1:10", {"\"a b\"", "1 to 64 letters"});
  expect_refusal("cluster: " + std::string(65, 'x') + "\n", "1:10", {"1 to 64 letters"});
}

TEST(Configuration, RefusesARepeatedIdAndNamesBothPlaces) {
  expect_refusal("cluster: demo\nnodes:\n" +
                     node_line(1, "127.0.0.1:7201", "127.0.0.1:7101", "127.0.0.1:7301") +
                     node_line(1, "127.0.0.1:7202", "127.0.0.1:7102", "127.0.0.1:7302"),
                 "4:10", {"node id 1", "a second time", "cluster.yaml:3:10"});
}

TEST(Configuration, RefusesARepeatedPortOnOneNodeAndAcrossNodes) {
  expect_refusal("cluster: demo\nnodes:\n" +
                     node_line(1, "127.0.0.1:7201", "127.0.0.1:7201", "127.0.0.1:7301"),
                 "3:43", {"127.0.0.1:7201", "a second time", "cluster.yaml:3:19"});
  expect_refusal("cluster: demo\nnodes:\n" +
                     node_line(1, "127.0.0.1:7201", "127.0.0.1:7101", "127.0.0.1:7301") +
                     node_line(2, "127.0.0.1:7202", "127.0.0.1:7102", "localhost:7301"),
                 "4:65", {"127.0.0.1:7301", "cluster.yaml:3:65"});
}

TEST(Configuration, RefusesAnIdOrPortThatIsNone) {
  const auto with_peer = [](const std::string& peer) {
    return "cluster: demo\nnodes:\n" + node_line(1, peer, "127.0.0.1:7101", "127.0.0.1:7301");
  };
  for (const char* peer : {"127.0.0.1", "127.0.0.1:0", "127.0.0.1:65536", "127.0.0.1:seven",
                           "'127.0.0.1:'", "[1]", "7201"}) {
    expect_refusal(with_peer(peer), "3:19", {"a loopback address such as 127.0.0.1:7201"});
  }
  expect_refusal("cluster: demo\nnodes:\n" + std::string("  - {id: 0}\n"), "3:10", {"\"0\""});
  expect_refusal("cluster: demo\nnodes:\n" + std::string("  - {id: one}\n"), "3:10", {"\"one\""});
  expect_refusal("cluster: demo\nnodes:\n" + std::string("  - {id: 4294967296}\n"), "3:10", {});
}

TEST(Configuration, RefusesEveryAddressButLoopbackAndSaysWhy) {
  for (const char* host : {"0.0.0.0", "192.168.1.5", "*", "example.org", "128.0.0.1", "[fd00::1]",
                           "127.example.org"}) {
    expect_refusal("cluster: demo\nnodes:\n" + node_line(1, "'" + std::string(host) + ":7201'",
                                                         "127.0.0.1:7101", "127.0.0.1:7301"),
                   "3:19", {host, "without keys", "`paxledger keygen FILE`"});
  }
}

TEST(Configuration, RefusesANumberThatIsNoAddressOrWouldBeMisread) {
  for (const char* host : {"127.0.0", "127.0.0.256", "127.0.0.1.1", "127.0.0.", "127.0.0.010"}) {
    expect_refusal("cluster: demo\nnodes:\n" + node_line(1, std::string(host) + ":7201",
                                                         "127.0.0.1:7101", "127.0.0.1:7301"),
                   "3:19", {host, std::string_view(host).ends_with("010") ? "octal" : "four"});
  }
}

// Node `id` of a machine of its own.
std::string machine_line(int id, const std::string& rest) {
  const std::string host = "10.0.0." + std::to_string(id);
  return "  - {id: " + std::to_string(id) + ", peer: " + host + ":7201, client: " + host +
         ":7101, http: 127.0.0.1:7301" + rest + "}\n";
}
std::string key_entry(char fill) {
  return ", key: \"" + std::string(40, fill) + "\"";
}

TEST(Configuration, NodesWithKeysMayBeOnSeveralMachines) {
  const auto parsed = parse("cluster: demo\nnodes:\n" + machine_line(1, key_entry('a')) +
                            machine_line(2, key_entry('}')));
  ASSERT_TRUE(parsed.ok()) << parsed.error().message;
  EXPECT_TRUE(parsed->has_keys());
  EXPECT_EQ(parsed->find_key(std::string(40, '}')), parsed->find(NodeId(2)));
  EXPECT_EQ(parsed->find_key(""), nullptr);
  EXPECT_TRUE(parsed->nodes_here().empty()) << "there is no secret key";
}

TEST(Configuration, ANodeWithANameListensEverywhereUnlessTheFileSaysWhere) {
  const std::string text =
      "cluster: demo\nnodes:\n  - {id: 1, peer: DB1:7201, client: 'tcp://[fd00:0::1]:7101', "
      "http: '[::1]:7301'" +
      key_entry('a') + "}\n";
  const auto parsed = parse(text);
  ASSERT_TRUE(parsed.ok()) << parsed.error().message;
  EXPECT_EQ(parsed->nodes[0].peer.tcp(), "tcp://db1:7201");
  EXPECT_EQ(parse(parsed->nodes_text())->nodes, parsed->nodes);
  EXPECT_TRUE(parsed->listening(NodeId(1)).peer.is_wildcard());
  EXPECT_EQ(parsed->listening(NodeId(1)).client.text(), "[fd00::1]:7101");

  const auto told = parse(text + "listen: 172.17.0.2\n");
  EXPECT_EQ(told->listening(NodeId(1)).peer.text(), "172.17.0.2:7201");
  EXPECT_EQ(told->listening(NodeId(1)).http.text(), "[::1]:7301");
  EXPECT_EQ(told->nodes_text(), parsed->nodes_text()) << "it is for this machine alone";
  expect_refusal(text + "listen: 10.0.0.1:7101\n", "4:9", {"without a port"});
  expect_refusal_of("listen: 0.0.0.0\n", "6:9", {"secured cluster"});
}

TEST(Configuration, RefusesAKeyThatIsNoneAndANodeWithoutOne) {
  expect_refusal("cluster: demo\nnodes:\n" + machine_line(1, ", key: abc"), "3:84",
                 {"an invalid key", "as `paxledger keygen` prints them"});
  expect_refusal("cluster: demo\nnodes:\n" + machine_line(1, key_entry('a')) +
                     node_line(2, "127.0.0.1:7202", "127.0.0.1:7102", "127.0.0.1:7302"),
                 "4:5", {"a key for some nodes"});
  expect_refusal(
      "cluster: demo\nnodes:\n" + machine_line(1, key_entry('a')) + machine_line(2, key_entry('a')),
      "4:84", {"the key of another node"});
}

TEST(Configuration, RefusesMoreThanNineNodes) {
  std::string text = "cluster: demo\nnodes:\n";
  for (int id = 1; id <= 10; ++id) {
    const std::string port = std::to_string(100 + id);
    text += node_line(id, "127.0.0.1:7" + port, "127.0.0.1:8" + port, "127.0.0.1:9" + port);
  }
  expect_refusal(text, "3:3", {"10 nodes", "1 to 9"});
}

TEST(Configuration, RefusesTextThatIsNoYaml) {
  expect_refusal("cluster: demo\nnodes: [1, 2\n", "3:1", {"no valid YAML"});
}

TEST(Configuration, RefusesASecondDocumentAtItsFirstLine) {
  expect_refusal_of("---\n\n\nfault_injection: true\n", "6:1", {"a second YAML document"});
  expect_refusal_of("--- {fault_injection: true}\n", "6:1", {"a second YAML document"});
  expect_refusal_of("---\n---\nfault_injection: true\n", "7:1", {"a second YAML document"});
  EXPECT_TRUE(parse_with("# nothing follows\n---\n").ok());
  expect_refusal_of("...\nfault_injection: true\n", "7:1", {"a second YAML document"});
  expect_refusal("---\n" + std::string(kThreeNodes) + "---\n{}\n", "7:1",
                 {"a second YAML document"});
}

TEST(Configuration, WarnsOfAnEvenNodeCountAndGoesOn) {
  const auto configuration =
      parse("cluster: demo\nnodes:\n" +
            node_line(1, "127.0.0.1:7201", "127.0.0.1:7101", "127.0.0.1:7301") +
            node_line(2, "127.0.0.1:7202", "127.0.0.1:7102", "127.0.0.1:7302"));
  ASSERT_TRUE(configuration.ok()) << configuration.error().message;
  ASSERT_EQ(configuration->warnings.size(), 1u);
  EXPECT_EQ(configuration->warnings[0].kind, WarningKind::advice);
  EXPECT_NE(
      configuration->warnings[0].text.find("cluster.yaml:3:3: found an even number of nodes (2)"),
      std::string::npos)
      << configuration->warnings[0].text;
}

TEST(Configuration, WarnsOfAPortInTheEphemeralRange) {
  const auto configuration =
      parse("cluster: demo\nnodes:\n" +
            node_line(1, "127.0.0.1:32768", "127.0.0.1:7101", "127.0.0.1:32767"));
  ASSERT_TRUE(configuration.ok()) << configuration.error().message;
  ASSERT_EQ(configuration->warnings.size(), 1u);
  EXPECT_EQ(configuration->warnings[0].kind, WarningKind::advice);
  EXPECT_NE(configuration->warnings[0].text.find("cluster.yaml:3:19: port 32768"),
            std::string::npos)
      << configuration->warnings[0].text;
}

class ConfigurationFile : public testing::Test {
 protected:
  void SetUp() override {
    folder_ = std::filesystem::path(testing::TempDir()) /
              testing::UnitTest::GetInstance()->current_test_info()->name();
    std::filesystem::create_directories(folder_);
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  std::filesystem::path folder_;
};

TEST_F(ConfigurationFile, AnchorsTheDataDirectoryAtTheFile) {
  std::ofstream(folder_ / "cluster.yaml") << kThreeNodes << "data_dir: ./state\n";
  const auto configuration = read_configuration(folder_ / "cluster.yaml");
  ASSERT_TRUE(configuration.ok()) << configuration.error().message;
  EXPECT_EQ(configuration->data_dir, folder_ / "state");
  EXPECT_EQ(configuration->file, folder_ / "cluster.yaml");
}

TEST_F(ConfigurationFile, HasTheNewestNodes) {
  std::filesystem::create_directory(folder_ / "data");
  const auto write = [&](const char* name, const std::string& text) {
    std::ofstream(folder_ / name) << text;
  };
  const std::string first = "cluster: demo\nnodes:\n" + machine_line(1, key_entry('a'));
  write("cluster.yaml", first);
  auto nodes = parse("cluster: demo\nnodes_version: 2\nnodes:\n" + machine_line(1, key_entry('a')) +
                     machine_line(2, key_entry('b')));
  ASSERT_TRUE(nodes.ok()) << nodes.error().message;
  const auto ids = [&] { return read_configuration(folder_ / "cluster.yaml")->node_ids().size(); };
  write("data/nodes.yaml", nodes->nodes_text());
  EXPECT_EQ(ids(), 2u);
  write("data/nodes.yaml", nodes->nodes_text().substr(0, 60));
  EXPECT_EQ(ids(), 1u) << "a power loss may damage the file";
  nodes->cluster = "other";
  write("data/nodes.yaml", nodes->nodes_text());
  EXPECT_EQ(ids(), 1u);
}

TEST_F(ConfigurationFile, ReadsASecretKeyThatNobodyElseMayRead) {
  auto configuration = *parse("cluster: demo\nnodes:\n" + machine_line(1, key_entry('a')));
  configuration.data_dir = folder_;
  const auto refusal = [&] { return configuration.read_secret_key(NodeId(1)).error().message; };
  EXPECT_NE(refusal().find("`paxledger keygen "), std::string::npos);
  const auto file = configuration.secret_key_file(NodeId(1));
  std::ofstream(file) << std::string(40, 's') << "\n";
  EXPECT_EQ(configuration.nodes_here(), std::vector{NodeId(1)});
  std::filesystem::permissions(file, std::filesystem::perms(0640));
  EXPECT_NE(refusal().find("chmod 600"), std::string::npos);
  std::filesystem::permissions(file, std::filesystem::perms(0600));
  EXPECT_EQ(*configuration.read_secret_key(NodeId(1)), std::string(40, 's'));
}

TEST_F(ConfigurationFile, HttpNeedsATokenOutsideOfTheMachine) {
  auto configuration = *parse(kThreeNodes);
  configuration.data_dir = folder_;
  const Address here{"127.0.0.1", 7301};
  const Address there{"10.0.0.1", 7301};
  EXPECT_EQ(*configuration.read_http_token(here), "");
  EXPECT_FALSE(configuration.read_http_token(there).ok());
  std::ofstream(folder_ / "http.token") << "0123456789abcdef\n";
  std::filesystem::permissions(folder_ / "http.token", std::filesystem::perms(0600));
  EXPECT_EQ(*configuration.read_http_token(here), "0123456789abcdef");
  EXPECT_EQ(*configuration.read_http_token(there), "0123456789abcdef");
  std::ofstream(folder_ / "http.token") << "short\n";
  EXPECT_FALSE(configuration.read_http_token(here).ok());
}

TEST_F(ConfigurationFile, ANodeListensAtItsAddressesOrWhereItIsTold) {
  std::ofstream(folder_ / "cluster.yaml") << "cluster: demo\n"
                                             "nodes: [{id: 1, peer: '127.0.0.1:7201', client: "
                                             "'127.0.0.2:7101', http: '127.0.0.3:7301'}]\n";
  auto configuration = read_configuration(folder_ / "cluster.yaml");
  ASSERT_TRUE(configuration.ok());
  EXPECT_EQ(configuration->listening(NodeId(1)).client.text(), "127.0.0.2:7101");
  configuration->bind = "0.0.0.0";
  const NodeEntry node = configuration->listening(NodeId(1));
  EXPECT_EQ(node.peer.text(), "0.0.0.0:7201");
  EXPECT_EQ(node.client.text(), "0.0.0.0:7101");
  EXPECT_EQ(node.http.text(), "0.0.0.0:7301");
  EXPECT_EQ(configuration->find(NodeId(1))->client.text(), "127.0.0.2:7101") << "what others use";
}

TEST_F(ConfigurationFile, SaysWhichFileIsMissing) {
  const auto configuration = read_configuration(folder_ / "cluster.yaml");
  ASSERT_FALSE(configuration.ok());
  EXPECT_EQ(configuration.error().code, ErrorCode::configuration);
  EXPECT_EQ(configuration.error().message,
            "cannot read " + (folder_ / "cluster.yaml").string() + ": no such file");
}

TEST_F(ConfigurationFile, SaysWhereAFileIsNoUtf8) {
  std::ofstream(folder_ / "cluster.yaml") << "cluster: caf\xc3\xa9\nnodes: # caf\xe9\n";
  const auto latin = read_configuration(folder_ / "cluster.yaml");
  ASSERT_FALSE(latin.ok());
  EXPECT_EQ(latin.error().code, ErrorCode::configuration);
  EXPECT_EQ(latin.error().message, (folder_ / "cluster.yaml").string() +
                                       ":2:13: found the byte \\xe9, expected text in UTF-8");

  // Half of a surrogate pair.
  std::ofstream(folder_ / "cluster.yaml") << "\xff\xfe" << std::string("c\0\0\xd8", 4);
  const auto wide = read_configuration(folder_ / "cluster.yaml");
  ASSERT_FALSE(wide.ok());
  EXPECT_NE(wide.error().message.find(":1:2: found the byte \\xff, expected text in UTF-8"),
            std::string::npos)
      << wide.error().message;
}

}  // namespace
}  // namespace paxledger::config
