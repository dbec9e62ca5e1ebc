#include "operations/local_cluster/fault_words.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/text.hpp"
#include "base/try.hpp"

namespace paxledger::local_cluster {
namespace {

// Node 2 leads, node 5 is down, and a draw takes the first candidate.
NodeNames five_named_nodes() {
  NodeNames known;
  known.nodes = {NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)};
  known.sites = {{"east", {NodeId(1), NodeId(2)}, {}},
                 {"west", {NodeId(3), NodeId(4), NodeId(5)}, {}}};
  known.find_leader = [] { return Result<NodeId>(NodeId(2)); };
  known.find_running = [] {
    return Result<std::vector<NodeId>>(std::vector{NodeId(1), NodeId(2), NodeId(3), NodeId(4)});
  };
  known.draw = [](const std::vector<NodeId>& candidates) { return candidates.front(); };
  return known;
}

// Returns the ends, the links and their fault, as in "1 2: 1>2 2>1: blocked".
Result<std::string> describe_fault(const std::string& line) {
  ASSIGN_OR_RETURN(words, sort_fault_words(split(line, ' ')));
  ASSIGN_OR_RETURN(fault, parse_link_fault(words));
  ASSIGN_OR_RETURN(affected, find_links(fault, five_named_nodes()));
  std::string text = affected.ends + ":";
  for (const auto& [from, to] : affected.links)
    text += " " + std::to_string(from.value()) + ">" + std::to_string(to.value());
  LinkFaultSetting setting;
  fault.apply_to(setting);
  return text + ": " + setting.text();
}

using FaultLines = std::vector<std::pair<std::string, std::string>>;

TEST(FaultWords, GiveTheLinksAndTheirFault) {
  for (const auto& [line, expected] : FaultLines{
           {"cut 1 2", "1 2: 1>2 2>1: blocked"},
           {"cut east 3 --one-way", "east 3: 1>3 2>3: blocked"},
           {"cut east east", "east east: 1>2 2>1: blocked"},
           {"reconnect 1 2 --one-way", "1 2: 1>2: clear"},
           {"isolate 1 --one-way in", "1: 2>1 3>1 4>1 5>1: blocked"},
           {"isolate --one-way=out east", "east: 1>3 1>4 1>5 2>3 2>4 2>5: blocked"},
           {"partition 1 2", "1 | 2: 1>2 2>1: blocked"},
           {"partition 1 2 | 3 --one-way", "1 2 | 3: 1>3 2>3: blocked"},
           {"partition 1,3 3,2", "1 3 | 3 2: 1>2 2>1: blocked"},
           {"partition east,3,4 --one-way", "1 2 3 4 | 5: 1>5 2>5 3>5 4>5: blocked"},
           {"delay 1 2 50ms --one-way", "1 2: 1>2: delay 50 ms"},
           {"drop 1 10% --one-way", "1: 1>2 1>3 1>4 1>5: drop 10 %"},
           {"drop 1 0 --one-way", "1: 1>2 1>3 1>4 1>5: clear"},
           {"drop 1 2 1 --above 1400B", "1 2: 1>2 2>1: drop 100 % above 1400 B"},
       }) {
    const auto found = describe_fault(line);
    ASSERT_TRUE(found) << line << ": " << found.error().message;
    EXPECT_EQ(*found, expected) << line;
  }
}

TEST(FaultWords, AreRefusedWithTheirMistake) {
  for (const auto& [line, expected] : FaultLines{
           {"cut 1", "use cut A B"},
           {"cut 1 1", "two different nodes"},
           {"cut 1 9", "unknown node 9; the nodes are 1, 2, 3, 4, 5"},
           {"cut 1 north", "invalid node 'north': expected an id, 'east', 'west', 'all'"},
           {"cut 1 2 --jitter 1ms", "cut has no option --jitter"},
           {"cut 1 2 --one-way=in", "--one-way takes no value"},
           {"isolate 1 --one-way", "--one-way needs a value"},
           {"isolate 1 --one-way up", "expected in or out"},
           {"partition", "a group of nodes is required"},
           {"partition 1, 2", "without spaces"},
           {"partition all", "no link is between these groups"},
           {"delay 1 2", "a time with its unit is required"},
           {"delay 1 2 50", "the unit is missing"},
           {"delay 1 2 61s", "at most 60s"},
           {"delay 1 2 5ms --jitter 1", "--jitter: "},
           {"drop 2 1", "a probability is required"},
           {"drop 1 2 101%", "expected 0 to 1"},
           {"drop 1 2 nan", "expected 0 to 1"},
           {"drop 1 2 3 0.5", "use drop A [B] PROBABILITY"},
           {"drop 1 2 1 --above 0", "1B to 1GiB"},
           {"kill 1", "not a fault of links"},
       }) {
    const auto found = describe_fault(line);
    ASSERT_FALSE(found) << line;
    EXPECT_THAT(found.error().message, testing::HasSubstr(expected)) << line;
  }
}

TEST(NodeNames, DrawOnlyRunningNodesThatNoOtherNameHas) {
  const NodeNames known = five_named_nodes();
  const auto named = known.resolve({"follower", "random", "1", "random"});
  ASSERT_TRUE(named);
  std::string drawn;
  for (const NamedNodes& each : *named) drawn += each.name;
  EXPECT_EQ(drawn, "3214");
  const auto too_many = known.resolve({"follower", "follower", "follower", "follower"});
  ASSERT_FALSE(too_many);
  EXPECT_EQ(too_many.error().code, ErrorCode::bad_request);
}

TEST(NodeNames, TakeASiteBeforeTheFrontAndNeverAsASingleNode) {
  NodeNames known = five_named_nodes();
  EXPECT_TRUE(known.names_front("front"));
  known.sites.push_back({"front", {NodeId(1)}, {}});
  EXPECT_FALSE(known.names_front("front"));
  EXPECT_FALSE(known.resolve_single("front"));
  EXPECT_FALSE(known.resolve_single("all"));
}

}  // namespace
}  // namespace paxledger::local_cluster
