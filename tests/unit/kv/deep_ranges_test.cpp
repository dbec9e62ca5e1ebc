#include <gtest/gtest.h>

#include "core/kv/transactions/evaluation.hpp"
#include "unit/kv/deep_keys.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::kv {
namespace {

class DeepRanges : public testing::Test {
 protected:
  DeepRanges() {
    for (const std::string& key : keys) machine.run(Put{key, ""});
  }
  static TransactionWriter times(int count, const Step& step) {
    TransactionWriter writer;
    for (int i = 0; i < count; ++i) writer.then(step);
    return writer;
  }

  std::vector<std::string> keys = deep_keys("d/", 150);
  Step counting{.keys = {"d/", keys.back()}, .count = true, .limit = 0};
  Step marking{Step::Kind::put, {"marker"}};
  VersionedMachine machine{Version(2)};
};

TEST_F(DeepRanges, EndAViewSoonAfterTheLimit) {
  for (const Step& step : {counting, Step{.keys = {"d", "e"}, .reverse = true, .limit = 1}}) {
    const Viewed viewed = evaluate(times(500, step).encode(), machine.tree(), 0);
    EXPECT_EQ(viewed.result.code, ErrorCode::too_large);
    EXPECT_LT(viewed.work.levels, kDeepLevelsMax + 2 * keys.size());
  }
}

// Released cluster versions refuse commands by these counts, so they must never change.
TEST_F(DeepRanges, CountTheWorkOfReleasedVersions) {
  struct Case {
    Keys range;
    bool reverse;
    std::uint64_t levels;
    std::uint64_t steps;
  };
  const std::vector<Case> cases{
      {{"d/", keys.back()}, false, 1071, 3},
      {{"d/", keys.back()}, true, 2139, 1198},
      {{"d", "e"}, true, 2140, 1199},
      {{keys[300], keys[900]}, false, 946, 3},
      {{keys[300], keys[900]}, true, 1415, 599},
      {{keys[700], ""}, true, 3084, 499},
      {{"", keys[500]}, true, 742, 499},
      {{"e", "f"}, false, 2142, 0},
  };
  Tree tree;
  for (const std::string& key : keys) tree.put({key, ""});
  for (const Case& each : cases) {
    const Step step{.keys = each.range, .reverse = each.reverse, .count = true, .limit = 2};
    const ReadWork work = evaluate(times(1, step).encode(), tree, 0).work;
    EXPECT_EQ(work.levels, each.levels);
    EXPECT_EQ(work.steps, each.steps);
  }

  EXPECT_EQ(evaluate(times(233, counting).encode(), tree, 0).result.code, ErrorCode::ok);
  const Viewed refused = evaluate(times(234, counting).encode(), tree, 0);
  EXPECT_EQ(refused.result.code, ErrorCode::too_large);
  EXPECT_EQ(refused.work.levels, 250'614U);
}

TEST(RangeCursor, CountsTheStepsOfReleasedVersions) {
  using Counts = std::vector<std::size_t>;
  Tree tree;
  for (int i = 0; i < 100; ++i) tree.put({std::to_string(i), ""});
  const auto steps_at_each_key = [&tree](bool reverse) {
    Counts steps;
    for (auto cursor = tree.walk({"23", "36"}, reverse); cursor.next();) {
      steps.push_back(cursor.steps());
    }
    return steps;
  };
  EXPECT_EQ(steps_at_each_key(false), (Counts{3, 5, 5, 6, 6, 7, 7, 8, 11, 11, 12, 12, 13, 13}));
  EXPECT_EQ(steps_at_each_key(true), (Counts{4, 4, 6, 6, 7, 7, 7, 9, 9, 12, 12, 13, 13, 13}));
}

TEST_F(DeepRanges, AreRefusedInCommandsFromVersion3On) {
  EXPECT_EQ(machine.run(times(300, counting).then(marking)).code, ErrorCode::ok);
  machine.apply({RaiseVersion{Version(3)}});
  TransactionWriter conditions;
  TransactionWriter puts_between;
  for (std::size_t i = 1; i <= 400; ++i) {
    conditions.when({Condition::Target::count, Condition::Relation::greater, counting.keys});
    puts_between.then({.keys = {"x", "y"}}).then({Step::Kind::put, {keys[keys.size() - i]}});
  }
  const Digest before = machine.tree().digest();
  for (TransactionWriter each : {times(300, counting), conditions, puts_between,
                                 times(300, {Step::Kind::remove, {"e", "f"}})}) {
    EXPECT_EQ(machine.run(each.then(marking)).code, ErrorCode::too_large);
  }
  EXPECT_EQ(machine.tree().digest(), before);

  const auto in_same_block = [this](const Step& step) {
    const std::string body = times(1, step).encode();
    return machine.apply({Transaction{body}, machine.session, machine.sequence.next()}).result.code;
  };
  EXPECT_EQ(in_same_block(counting), ErrorCode::too_large);
  EXPECT_EQ(in_same_block({.keys = {"x", "y"}}), ErrorCode::ok);
  EXPECT_EQ(machine.run(times(100, counting).then(marking)).code, ErrorCode::ok);
}

}  // namespace
}  // namespace paxledger::kv
