#include "network/config/zeromq_settings.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "network/config/settings.hpp"
#include "network/config/zeromq_since.hpp"

namespace paxledger::config {
namespace {

Result<Configuration> with_entries(const std::string& lines) {
  return parse_configuration("nodes: 3\nhistory: 7d\nzeromq:\n" + lines, "/etc/c.yaml");
}

std::string refusal_of_entries(const std::string& lines) {
  const auto read = with_entries(lines);
  return read ? "accepted" : read.error().message;
}

constexpr const char* kAllKindsOfEntries =
    "  - {topic: scans, bind: tcp://localhost:5577, since: 10m}\n"
    "  - {topic: scans, bind: ipc://run/../bus, subscriber: archive, resend: 1_000}\n"
    "  - {topic: 'größe: \"x\"', bind: 'tcp://*:5560', group: workers, insecure: true}\n"
    "  - {topic: blocks, connect: 'tcp://[::1]:28332', since: all}\n"
    "  - {topic: t, bind: 'tcp://eth0.100:1', group: g, side: workers, worker_timeout: 2h,\n"
    "     resend: 0, curve: {secret: front.key_secret, clients: keys}}\n"
    "zeromq_journal: {dir: journal, size: 1GiB}\n"
    "zeromq_http: http://localhost:7190\n";

TEST(ZeromqSettings, EachAddressHasOneSpelling) {
  const auto read = with_entries(kAllKindsOfEntries);
  ASSERT_TRUE(read.ok()) << read.error().message;
  const std::vector<ZeromqEntry> expected{
      {.topic = "scans", .address = {{"127.0.0.1", 5577}}, .since = std::chrono::minutes(10)},
      {.topic = "scans",
       .address = {.ipc_path = "/etc/bus"},
       .subscriber = "archive",
       .resend = 1000},
      {.topic = "größe: \"x\"",
       .address = {{"0.0.0.0", 5560}},
       .group = "workers",
       .resend = 1000,
       .insecure = true},
      {.topic = "blocks", .address = {{"::1", 28332}}, .connects = true, .since = kZeromqSinceAll},
      {.topic = "t",
       .address = {{"eth0.100", 1}},
       .group = "g",
       .serves_workers = true,
       .worker_timeout = std::chrono::hours(2),
       .curve = ZeromqCurve{.secret = "/etc/front.key_secret", .clients = "/etc/keys"}}};
  EXPECT_TRUE(read->zeromq.entries == expected);
  EXPECT_EQ(read->zeromq.http, (Address{"127.0.0.1", 7190}));
}

TEST(ZeromqSettings, ARecordHasTheSameEntries) {
  auto read = with_entries(kAllKindsOfEntries);
  read->cluster = "c";
  const auto recorded = parse_configuration(to_yaml(*read), "/elsewhere/zeromq.settings");
  ASSERT_TRUE(recorded.ok()) << recorded.error().message;
  EXPECT_TRUE(recorded->zeromq.entries == read->zeromq.entries);
  EXPECT_EQ(recorded->zeromq.http, read->zeromq.http);
  EXPECT_EQ(recorded->zeromq.journal_dir, "/etc/journal");
  EXPECT_EQ(recorded->zeromq.journal_bytes, 1U << 30);
}

TEST(ZeromqSettings, AWrongEntryIsRefusedAtItsPlace) {
  const std::string bound = "topic: t, bind: tcp://127.0.0.1:1";
  const std::vector<std::pair<std::string, std::string>> cases{
      {bound + ", subsciber: s",
       "4:41: found the unknown key \"subsciber\" in zeromq, expected "
       "perhaps \"subscriber\""},
      {bound + ", connect: tcp://127.0.0.1:2", "4:50: found connect with bind"},
      {bound + ", group: g, subscriber: s", "4:63: found subscriber with group"},
      {bound + ", group: g, since: 1h", "4:58: found since with group"},
      {bound + ", resend: 5", "4:49: found resend alone"},
      {bound + ", group: g, resend: -1", "4:59: found \"-1\" for zeromq.resend"},
      {bound + ", group: g, resend: 1000001", "from 0 to 1000000"},
      {bound + ", side: workers", "found side alone, expected also group"},
      {bound + ", group: g, side: clients", "for zeromq.side, expected workers"},
      {bound + ", worker_timeout: 1h", "found worker_timeout alone"},
      {bound + ", curve: {clients: keys}", "secret"},
      {bound + ", curve: {secret: s}", "expected also curve.clients or curve.server"},
      {bound + ", curve: {secret: s, server: k}", "expected also curve.socket"},
      {"topic: t, bind: 'tcp://*:1', curve: {secret: s, clients: any}", "checks no keys"},
      {bound + ", since: 10", "4:48: found \"10\" for zeromq.since"},
      {bound + ", group: 'a#b'", "4:48: found \"a#b\" for zeromq.group"},
      {bound + ", subscriber: ", "4:41: found no value for \"subscriber\""},
      {"topic: a#b, bind: ipc://x", "4:13: found \"a#b\" for zeromq.topic"},
      {"bind: ipc://x", "4:5: found no topic"},
      {"topic: t", "4:5: found neither bind nor connect"},
      {"topic: t, bind: 127.0.0.1:1", "4:22: found \"127.0.0.1:1\" for zeromq.bind"},
      {"topic: t, bind: inproc://x", "neither tcp:// nor ipc://"},
      {"topic: t, bind: tcp://127.0.0.1:0", "4:22: "},
      {"topic: t, bind: ipc:///" + std::string(107, 'x'), "at most 107"},
      {"topic: t, bind: 'tcp://*:1'", "allow that with `insecure: true`"},
      {"topic: t, connect: tcp://db1:1", "allow that with `insecure: true`"},
      {"topic: t, connect: 'tcp://*:1', insecure: true", "the address of one machine"}};
  for (const auto& [entry, expected] : cases) {
    EXPECT_THAT(refusal_of_entries("  - {" + entry + "}\n"), testing::HasSubstr(expected));
  }
  EXPECT_THAT(refusal_of_entries("  topic: t\n"), testing::HasSubstr("4:3: found a mapping"));
}

TEST(ZeromqSettings, AnAddressServesOnePurpose) {
  for (const char* again :
       {"  - {topic: b, bind: tcp://localhost:1}\n", "  - {topic: b, connect: tcp://127.0.0.1:1}\n",
        "  - {topic: b, bind: 'tcp://*:1', insecure: true}\n", "zeromq_http: 127.0.0.1:1\n"}) {
    EXPECT_THAT(
        refusal_of_entries("  - {topic: a, bind: tcp://127.0.0.1:1}\n" + std::string(again)),
        testing::HasSubstr("a second time (first at /etc/c.yaml:4:22)"));
  }
  EXPECT_EQ(refusal_of_entries("  - {topic: a, bind: 'tcp://*:1', insecure: true}\n"
                               "  - {topic: b, connect: tcp://db1:1, insecure: true}\n"),
            "accepted");
}

TEST(ZeromqSettings, EntriesNeedAHistory) {
  const auto read = parse_configuration("nodes: 3\nzeromq: [{topic: t, bind: ipc://x}]\n", "/c");
  ASSERT_FALSE(read.ok());
  EXPECT_THAT(read.error().message, testing::StartsWith("/c:2:9: found zeromq without history"));
  EXPECT_TRUE(parse_configuration("nodes: 3\nzeromq: []\n", "/c").ok());
}

TEST(ZeromqSettings, AMachineLeavesOutOnlyTheEntriesThatBindAnotherOne) {
  auto read =
      with_entries(std::string("  - {topic: t, bind: tcp://192.0.2.1:1, insecure: true}\n") +
                   kAllKindsOfEntries);
  EXPECT_EQ(zeromq_entries_here(*read).size(), 6U) << "on one machine, that is a mistake";
  for (NodeEntry& node : read->nodes) node.key = "whose secret key is elsewhere";
  EXPECT_EQ(zeromq_entries_here(*read).size(), 4U);
  EXPECT_EQ(zeromq_entries_here(*read).front().topic, "scans");
}

TEST(ZeromqSettings, TheErrorsOfOptionsNameOptions) {
  const ZeromqEntryText text{.topic = "t", .bind = "tcp://10.0.0.1:1"};
  EXPECT_THAT(text.parse(ZeromqEntryText::Source::options, "/").error().message,
              testing::AllOf(testing::HasSubstr("for --bind"), testing::HasSubstr("--insecure")));
}

}  // namespace
}  // namespace paxledger::config
