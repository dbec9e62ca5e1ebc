// Limits and repeats. tests/unit/history/model_test.cpp checks what transactions do.
#include "core/kv/transactions/transaction.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/kv/state_keys.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/transactions/evaluation.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::kv {
namespace {

using testing::HasSubstr;

class Transactions : public testing::Test {
 protected:
  Transactions() {
    machine.apply({OpenSession{60'000}, SessionId(9)});
    machine.apply({RaiseVersion{kVersionMax}, SessionId(9)});
  }

  CommandResult run(const Operation& operation) {
    return repeat(operation, sequence = sequence.next());
  }
  CommandResult repeat(const Operation& operation, Sequence its) {
    machine.advance_time({});
    return machine.apply({operation, SessionId(1), its, acknowledged}).result;
  }
  void fill(int keys) {
    for (int i = 0; i < keys;) {
      TransactionWriter puts;
      for (const int end = i + 10'000; i < std::min(end, keys); ++i)
        puts.then({Step::Kind::put, {"k/" + std::to_string(i)}, ""});
      run(Transaction{puts.encode()});
    }
  }
  static std::string flaw_of(const TransactionWriter& writer) {
    const auto command =
        parse_command(encode_command({Transaction{writer.encode()}, SessionId(1), Sequence(1)}));
    return command ? "" : command.error().message;
  }

  StateMachine machine;
  Sequence sequence;
  Sequence acknowledged;
  const KeyRange all = KeyRange::of_prefix("k/");
  const std::string put_and_get =
      TransactionWriter().then({Step::Kind::put, {"other"}, "1"}).then({.keys = {"k"}}).encode();
};

TEST_F(Transactions, NameTheLimitThatTheyExceed) {
  TransactionWriter parts;
  for (std::size_t i = 0; i < kTransactionPartsMax; ++i) parts.then({.keys = {"k"}});
  EXPECT_EQ(flaw_of(parts), "");
  EXPECT_THAT(flaw_of(parts.when({.keys = {"k"}})),
              HasSubstr("more than 16384 conditions and operations"));

  TransactionWriter ranges;
  for (std::size_t i = 0; i < kTransactionRangesMax; ++i) ranges.otherwise({.keys = Keys::of(all)});
  EXPECT_EQ(flaw_of(ranges), "");
  EXPECT_THAT(flaw_of(ranges.when({.keys = Keys::of(all)})), HasSubstr("more than 512 ranges"));

  TransactionWriter nested;
  const auto nest = [&] {
    return nested = TransactionWriter().then({Step::Kind::transaction, {}, nested.encode()});
  };
  for (std::size_t i = 1; i < kTransactionDepthMax; ++i) nest();
  EXPECT_EQ(flaw_of(nested), "");
  EXPECT_THAT(flaw_of(nest()), HasSubstr("more than 128 levels"));
}

TEST_F(Transactions, CannotReachTheStateOfTheNodesInAnyBranch) {
  const std::string inner =
      TransactionWriter().otherwise({Step::Kind::put, {kCountersKey}, ""}).encode();
  EXPECT_THAT(flaw_of(TransactionWriter().otherwise({Step::Kind::transaction, {}, inner})),
              HasSubstr("reserved"));
  EXPECT_THAT(flaw_of(TransactionWriter().then({Step::Kind::remove, {"\xffpaxledger/", ""}})),
              HasSubstr("system keys"));
}

TEST_F(Transactions, ThatReadTooMuchChangeNothing) {
  fill(100'001);
  const Digest before = Tree(machine.tree()).digest();
  const CommandResult keys = run(Transaction{
      TransactionWriter()
          .then({Step::Kind::put, {"a"}, "1"})
          .when({Condition::Target::version, Condition::Relation::equal, Keys::of(all), 1})
          .encode()});
  EXPECT_EQ(keys.code, ErrorCode::too_large);
  EXPECT_THAT(keys.value.view(), HasSubstr("more than 100000 keys"));

  TransactionWriter bytes;
  const std::string large(std::size_t{1} << 20, 'v');
  bytes.then({Step::Kind::remove, Keys::of(all)}).then({Step::Kind::put, {"a"}, large});
  for (int i = 0; i < 4; ++i) bytes.then({.keys = {"a"}});
  EXPECT_THAT(run(Transaction{bytes.encode()}).value.view(), HasSubstr("more than 4 MiB"));
  EXPECT_EQ(Tree(machine.tree()).digest(), before);
  EXPECT_EQ(machine.revision(), Revision(11));
  EXPECT_EQ(machine.key_count(), 100'001U);
}

TEST_F(Transactions, OfOneBlockShareABudget) {
  run(Put{"k", std::string(kValueBytesMax, 'v')});
  CommandResult result;
  int done = -1;
  for (; result.code == ErrorCode::ok && done < 100; ++done) {
    result =
        machine.apply({Transaction{put_and_get}, SessionId(1), sequence = sequence.next()}).result;
  }
  EXPECT_EQ(done, 16);
  EXPECT_THAT(result.value.view(), HasSubstr("try again"));
  EXPECT_EQ(repeat(Transaction{put_and_get}, sequence), result);
}

TEST_F(Transactions, DeleteARangeWithOneChange) {
  fill(50'000);
  const std::string remove = TransactionWriter().then({Step::Kind::remove, Keys::of(all)}).encode();
  const Effect effect = machine.apply({Transaction{remove}, SessionId(1), sequence.next()});
  EXPECT_EQ(effect.changes.size(), 1U);
  EXPECT_EQ(decode_results(remove, effect.result.value.view())->results.at(0).count, 50'000U);
  EXPECT_EQ(machine.key_count(), 0U);
}

TEST_F(Transactions, ReturnTheirFirstResultAlsoAfterASnapshot) {
  run(Put{"k", "first"});
  const CommandResult first = run(Transaction{put_and_get});
  run(Put{"k", "second"});
  machine.save();
  StateMachine other = machine;
  machine = *StateMachine::load(machine.tree());
  EXPECT_EQ(repeat(Transaction{put_and_get}, Sequence(2)), first);
  EXPECT_EQ(machine.revision(), Revision(3));

  // An acknowledged result leaves the tree, on both alike.
  other.apply({Transaction{put_and_get}, SessionId(1), Sequence(2)});
  for (StateMachine* each : {&machine, &other}) {
    each->apply({Put{"k", "third"}, SessionId(1), Sequence(4), Sequence(3)});
    each->save();
    EXPECT_EQ(each->tree().totals(KeyRange::of_prefix(kResultPrefix)).keys, 0U);
  }
  EXPECT_EQ(machine.tree().digest(), other.tree().digest());
}

TEST_F(Transactions, DoNotRunAgainOnceWhatTheyReadIsDisplaced) {
  run(Put{"k", std::string(kValueBytesMax, 'v')});
  const CommandResult first = run(Transaction{put_and_get});
  for (int i = 0; i < 32; ++i) run(Transaction{put_and_get});
  const Revision before = machine.revision();
  EXPECT_EQ(repeat(Transaction{put_and_get}, Sequence(2)),
            (CommandResult{ErrorCode::pruned, first.revision, {}}));
  EXPECT_EQ(repeat(Transaction{put_and_get}, sequence).code, ErrorCode::ok);
  EXPECT_EQ(machine.revision(), before);
}

TEST_F(Transactions, HaveAReceiptForThePrefixOfAllTheirWrites) {
  const auto prefix_of = [this](const Keys& deleted) {
    const std::string bytes = TransactionWriter()
                                  .then({Step::Kind::put, {"app/x/1"}, ""})
                                  .then({Step::Kind::remove, deleted})
                                  .encode();
    const Revision revision = run(Transaction{bytes, true}).revision;
    return parse_receipt(machine.find(numbered_key(kReceiptPrefix, revision.value()))->value)
        ->key.substr(kTransactionReceiptKey.size());
  };
  EXPECT_EQ(prefix_of({"app/x/2"}), "app/x/");
  EXPECT_EQ(prefix_of({"app/x/2", "app/x0"}), "app/x/");
  EXPECT_EQ(prefix_of({"app/x/2", "app/y1"}), "app/");
  EXPECT_EQ(prefix_of({"app/x/2", ""}), "");
}

}  // namespace
}  // namespace paxledger::kv
