#include <gtest/gtest.h>

#include "unit/kv/versioned_machine.hpp"

namespace paxledger::kv {
namespace {

TEST(KeptReads, AreNoDataAndStayWithinTheLoggedLimit) {
  VersionedMachine machine;
  machine.run(Put{"large", std::string(100'000, 'v')});
  const auto read = [&machine] {
    machine.run(TransactionWriter().then({Step::Kind::put, {"k"}}).then({.keys = {"large"}}));
    return machine.sequence;
  };
  const auto code = [&machine](Sequence of) {
    return machine.known_result(machine.session, of)->code;
  };
  const std::vector reads{read(), read(), read()};
  const auto first = machine.known_result(machine.session, reads[0]);
  machine.save();
  EXPECT_EQ(machine.known_result(machine.session, reads[0]), first);
  EXPECT_LT(machine.memory_bytes(), 102'000U);

  machine.apply({LimitResults{250'000}});
  EXPECT_EQ(code(reads[0]), ErrorCode::pruned);
  machine.reload();
  EXPECT_LT(machine.memory_bytes(), 102'000U);
  EXPECT_EQ(code(reads[1]), ErrorCode::ok);
  read();
  EXPECT_EQ(code(reads[1]), ErrorCode::pruned);
  EXPECT_EQ(code(reads[2]), ErrorCode::ok);
}

TEST(KeptReads, GoWithAPruneButTheirCommandsStillRunOnce) {
  VersionedMachine machine;
  machine.run(Put{"key", "secret"});
  machine.run(TransactionWriter().then({Step::Kind::put, {"k"}}).then({.keys = {"key"}}));
  const Sequence read = machine.sequence;
  machine.run(Remove{"key"});
  machine.save();
  for (const auto& [block, first] : {std::pair(9U, UINT64_MAX), {12U, 4}}) {
    machine.advance_time({}, Height(block));
    machine.sequence = machine.sequence.next();
    machine.apply({Prune{Height(first)}, machine.session, machine.sequence});
  }
  machine.reload();
  EXPECT_EQ(machine.known_result(machine.session, read)->code, ErrorCode::pruned);
  for (auto cursor = machine.tree().seek({}); const auto entry = cursor.next();)
    EXPECT_EQ(entry->value.find("secret"), std::string_view::npos);
  EXPECT_EQ(PruneMark::of(machine.tree()).first, Height(9));
  EXPECT_EQ(PruneMark::of(machine.tree()).asked_at, Height(12));
}

}  // namespace
}  // namespace paxledger::kv
