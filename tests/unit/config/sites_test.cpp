#include "network/config/sites.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "network/config/configuration.hpp"

namespace paxledger::config {
namespace {

// The sites are on lines 4 and 5.
Result<Configuration> with_second_site(const std::string& site) {
  return parse_configuration(
      "nodes: 3\nfault_injection: true\nsites:\n  east: {nodes: [1, 2]}\n  " + site, "c.yaml");
}

TEST(Sites, EachDirectionTakesHalfOfTheRoundTrip) {
  using Distances = std::map<NodeId, Duration>;
  const Duration half = std::chrono::milliseconds(45);
  const auto read = with_second_site("west: {nodes: [3], round_trip: {east: 90ms}}");
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(distances_from(read->sites, NodeId(1)), (Distances{{NodeId(3), half}}));
  EXPECT_EQ(distances_from(read->sites, NodeId(3)),
            (Distances{{NodeId(1), half}, {NodeId(2), half}}));
}

TEST(Sites, AMistakeIsRefusedWithItsLine) {
  const std::map<std::string, std::string> refusals{
      {"west: {nodes: [3], round_trip: {est: 9ms}}", "5:.*unknown site \"est\".*east, west"},
      {"west: {nodes: [2, 3]}", "5:.*node 2 in east and in west"},
      {"west: {nodes: [3]}", "4:.*no round trip between east and west"},
      {"west: {nodes: [4]}", "5:.*the id of a node"},
      {"west: {nodes: 3}", "5:.*one or more ids"},
      {"west: {nodes: [3], round_trip: {east: 90}}", "5:.*with its unit"},
      {"west: {nodes: [3], round_trip: {east: 1ms, east: 2ms}}", "5:.*1ms as above"},
      {"west: {nodes: [3], round_trip: {west: 1ms}}", "5:.*another site"},
      {"leader: {nodes: [3]}", "5:.*but not all, leader"},
      {"zürich west: {nodes: [3]}", "5:.*\"zürich west\" as a site"},
      {"3a: {nodes: [3]}", "5:.*expected a letter"},
      {"a\u3164: {nodes: [3]}", "5:.*expected a letter"},  // an invisible letter
      {"\"a\\u202eb\": {nodes: [3]}", "5:.*\"a.xe2.x80.xaeb\" as a site"},
      {"east: {nodes: [3]}", "5:.*a second time"},
      {"", "4:.*node 3 in no site"}};
  for (const auto& [site, message] : refusals) {
    const auto read = with_second_site(site);
    ASSERT_FALSE(read.ok()) << site;
    EXPECT_THAT(read.error().message, testing::ContainsRegex("^c.yaml:" + message));
  }
}

TEST(Sites, ANameMayHaveLettersOfAnyScript) {
  for (const std::string name : {"zürich", "são-paulo.1", "Αθήνα", "東京", "서울", "मुंबई"}) {
    const auto read = with_second_site(name + ": {nodes: [3], round_trip: {east: 9ms}}");
    ASSERT_TRUE(read.ok()) << read.error().message;
    EXPECT_NE(find_site(read->sites, name), nullptr);
  }
}

TEST(Sites, NeedFaultInjection) {
  const auto read = parse_configuration("nodes: 1\nsites: {east: {nodes: [1]}}", "c.yaml");
  ASSERT_FALSE(read.ok());
  EXPECT_THAT(read.error().message, testing::ContainsRegex(":2:.*fault_injection: true"));
}

}  // namespace
}  // namespace paxledger::config
