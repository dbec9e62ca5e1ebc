#include <gmock/gmock.h>

#include "base/json/tree.hpp"

namespace paxledger::json {
namespace {

TEST(JsonTree, KeepsDigitsAndRepeatedNamesInTheirOrder) {
  const Tree tree = parse_tree(R"( {"b": 1.50, "a": [true,"\u003c"], "b":1e2})", 10, 10);
  ASSERT_TRUE(tree.ok());
  EXPECT_EQ(tree.node_count, 6U);
  const std::vector<Node>& members = tree.root.children;
  ASSERT_EQ(members.size(), 3U);
  EXPECT_EQ(members[0].source, "1.50");
  EXPECT_EQ(members[1].children.at(0).source, "true");
  EXPECT_EQ(members[1].children.at(1).string, "<");
  EXPECT_EQ(members[2].name, "b");
  EXPECT_EQ(members[2].source, "1e2");
}

TEST(JsonTree, StopsAtItsLimits) {
  EXPECT_TRUE(parse_tree("[[1]]", 3, 2).ok());
  EXPECT_TRUE(parse_tree("[[1]]", 2, 2).is_too_complex);
  EXPECT_TRUE(parse_tree("[[1]]", 3, 1).is_too_complex);
}

TEST(JsonTree, SaysWhereTheSyntaxIsWrong) {
  EXPECT_THAT(parse_tree("[1,]", 10, 10).error, testing::StartsWith("syntax error at byte 4"));
}

}  // namespace
}  // namespace paxledger::json
