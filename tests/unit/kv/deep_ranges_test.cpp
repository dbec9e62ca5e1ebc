#include <gtest/gtest.h>

#include "kv/transactions/evaluation.hpp"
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
