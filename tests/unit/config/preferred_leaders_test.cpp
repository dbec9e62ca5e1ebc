#include "network/config/preferred_leaders.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace paxledger::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

Result<Configuration> preferring(const std::string& value) {
  return parse_configuration("prefer_leader: " + value +
                                 "\nnodes: 3\nfault_injection: true\nsites:\n"
                                 "  east: {nodes: [1, 2], round_trip: {west: 9ms}}\n"
                                 "  west: {nodes: [3]}\n",
                             "c.yaml");
}

TEST(PreferredLeaders, AreIdsOrSitesWithOrWithoutAList) {
  EXPECT_THAT(preferring("[1, west]")->preferred_leaders, ElementsAre(NodeId(1), NodeId(3)));
  EXPECT_THAT(preferring("east")->preferred_leaders, ElementsAre(NodeId(1), NodeId(2)));
  EXPECT_THAT(preferring("2")->preferred_leaders, ElementsAre(NodeId(2)));
  EXPECT_THAT(preferring("[]")->preferred_leaders, ElementsAre());
}

TEST(PreferredLeaders, AnUnknownOneIsRefusedWithTheChoices) {
  for (const char* value : {"[1, 4]", "0", "-1", "tokyo", "[[1]]", "{east: 1}", "[~]", "true"}) {
    const auto read = preferring(value);
    ASSERT_FALSE(read.ok()) << value;
    EXPECT_THAT(read.error().message, testing::StartsWith("c.yaml:1:"));
    EXPECT_THAT(read.error().message,
                HasSubstr("expected the id of a node (1, 2, 3) or a site (east, west)"));
  }
}

// A node must still start after `member remove` of a preferred one.
TEST(PreferredLeaders, ASecuredClusterOnlyWarnsOfAnUnknownId) {
  auto read = parse_configuration(
      "cluster: c\nprefer_leader: [1, 4]\nnodes:\n"
      "  - {id: 1, peer: db:7201, client: db:7101, http: db:7301, key: \"" +
          std::string(40, '0') + "\"}\n",
      "c.yaml");
  ASSERT_TRUE(read.ok()) << read.error().message;
  warn_of_unknown_preferred_leaders(*read);
  ASSERT_EQ(read->warnings.size(), 1U);
  EXPECT_EQ(read->warnings[0].kind, WarningKind::not_as_written);
  EXPECT_THAT(read->warnings[0].text, HasSubstr("names node 4, which is not in the cluster"));
}

}  // namespace
}  // namespace paxledger::config
