// A history that the chain explains is accepted; one wrong answer in it is not.
#include "sim/checks/linearizability.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "core/engine/writes/batch.hpp"
#include "core/kv/commands/command.hpp"
#include "core/ledger/chain.hpp"

namespace paxledger::sim {
namespace {

using Kind = Operation::Kind;

constexpr SessionId kSession{1};  // the first that is opened

// One client that does one thing after the other with one key, each command in a block of its own.
struct Played {
  Played() {
    const kv::Command open{kv::OpenSession{kv::kSessionMillisecondsMax}, SessionId(77)};
    decide(open);
  }

  void decide(const kv::Command& command) {
    const std::vector<SharedBytes> encoded{SharedBytes(kv::encode_command(command))};
    const auto batch = engine::decode_batch(engine::encode_batch({Timestamp(1)}, 0, encoded));
    ASSERT_TRUE(batch.ok());
    ASSERT_EQ(chain.append(blocks.extend(batch->ops, batch->commands, batch->proposal, 0, 0)), "");
  }

  // Takes effect and is answered truly.
  void play(Kind kind, const std::string& value = "", Revision expected = Revision(0)) {
    Operation op;
    op.kind = kind;
    op.key = "k";
    op.value = value;
    op.expected = expected;
    op.begun = now();
    if (kind == Kind::get) {
      const KeyVersion version = chain.at("k", chain.height());
      op.code = version.value ? ErrorCode::ok : ErrorCode::not_found;
      op.found = version.value;
      op.revision = version.value ? version.revision : Revision(0);
    } else {
      op.session = kSession;
      op.sequence = Sequence(++sequence);
      kv::Command command{kv::Put{op.key, op.value}, op.session, op.sequence};
      if (kind == Kind::remove) command.operation = kv::Remove{op.key, expected};
      if (kind == Kind::compare_and_put) command.operation = kv::Put{op.key, op.value, expected};
      decide(command);
      const auto* outcome = chain.outcome(op.session, op.sequence);
      op.code = outcome->result.code;
      op.revision = outcome->result.revision;
    }
    op.height = chain.height();
    op.answered = now();
    operations.push_back(std::move(op));
  }
  Instant now() { return Instant(std::chrono::seconds(++clock)); }

  // What is said of the history if one operation is changed.
  [[nodiscard]] std::string with(std::size_t index,
                                 const std::function<void(Operation&)>& change) const {
    auto changed = operations;
    change(changed[index]);
    return check_linearizable(changed, chain);
  }

  AgreedHistory chain{paxos::Membership::of(3)};
  std::vector<Operation> operations;
  ledger::Chain blocks{ledger::cluster_id("one client")};
  std::uint64_t sequence = 0;
  int clock = 0;
};

Played all_kinds() {
  Played played;
  played.play(Kind::get);                                // 0: nothing
  played.play(Kind::put, "a");                           // 1
  played.play(Kind::get);                                // 2: a
  played.play(Kind::compare_and_put, "b", Revision(1));  // 3: succeeds
  played.play(Kind::compare_and_put, "c", Revision(1));  // 4: fails
  played.play(Kind::remove);                             // 5
  played.play(Kind::remove);                             // 6: finds nothing
  played.play(Kind::get);                                // 7: nothing
  return played;
}

TEST(Linearizability, AcceptsWhatTheChainExplains) {
  const Played played = all_kinds();
  EXPECT_EQ(check_linearizable(played.operations, played.chain), "");
  const auto unknown = [](Operation& op) { op.code = ErrorCode::timeout; };
  for (std::size_t i = 0; i < played.operations.size(); ++i) {
    EXPECT_EQ(played.with(i, unknown), "") << "the client does not know the outcome of " << i;
  }
}

TEST(Linearizability, RejectsAWrongAnswer) {
  const Played played = all_kinds();
  const auto found = [](const char* value) { return [value](Operation& op) { op.found = value; }; };
  const auto wrote = [](Operation& op) { op.value = "x"; };
  const auto expected = [](Revision revision) {
    return [revision](Operation& op) { op.expected = revision; };
  };
  EXPECT_NE(played.with(0, found("a")), "") << "a value that was written later";
  EXPECT_NE(played.with(2, found("b")), "") << "another value than the chain held";
  EXPECT_NE(played.with(2, [](Operation& op) { op.revision = Revision(2); }), "");
  EXPECT_NE(played.with(1, wrote), "") << "the chain holds another value than the client wrote";
  EXPECT_NE(played.with(3, expected(Revision(7))), "") << "it succeeded with a wrong revision";
  EXPECT_NE(played.with(4, expected(Revision(2))), "") << "it failed with the right revision";
  EXPECT_NE(played.with(7, found("b")), "") << "a removed value";
}

TEST(Linearizability, RejectsAnOldState) {
  const Played played = all_kinds();
  const std::string complaint = played.with(2, [](Operation& op) {
    op.height = Height(1);
    op.found.reset();
    op.revision = Revision(0);
  });
  EXPECT_TRUE(complaint.starts_with("linearizability: k: client 0 put a")) << complaint;
  const auto later = [](Operation& op) { op.begun = op.answered.emplace(std::chrono::hours(1)); };
  EXPECT_NE(played.with(1, later), "") << "it was read before it was written";
}

TEST(Linearizability, RejectsAChangeThatNobodyMadeOrTwoClaim) {
  const Played played = all_kinds();
  auto operations = played.operations;
  operations.push_back(operations[1]);
  EXPECT_NE(check_linearizable(operations, played.chain), "");
  operations = {played.operations[0]};
  EXPECT_NE(check_linearizable(operations, played.chain), "");
}

}  // namespace
}  // namespace paxledger::sim
