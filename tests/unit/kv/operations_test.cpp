#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "core/kv/state_keys.hpp"
#include "core/kv/state_machine.hpp"

namespace paxledger::kv {
namespace {

class Operations : public testing::Test {
 protected:
  Operations() { machine.apply({OpenSession{60'000}, SessionId(9)}); }

  Effect run(const Operation& operation) {
    sequence = sequence.next();
    return machine.apply({operation, SessionId(1), sequence});
  }
  // The key, its new value and the revision of each.
  std::string changes_of(const Operation& operation) {
    std::string text;
    for (const auto& [before, after, revision, expired, order, is_computed] :
         run(operation).changes) {
      const bool is_put = after.get() != nullptr;
      text += is_put ? std::string(after->entry().key) + "=" + std::string(after->entry().value)
                     : std::string(before->entry().key);
      text += "@" + std::to_string(revision.value());
    }
    return text;
  }

  StateMachine machine;
  Sequence sequence;
};

TEST_F(Operations, GiveTheirChangesAndNoneIfTheyAreRefusedOrRepeated) {
  EXPECT_EQ(changes_of(Put{"k", "v"}), "k=v@1");
  EXPECT_TRUE(machine.apply({Put{"k", "v"}, SessionId(1), sequence}).changes.empty());
  EXPECT_TRUE(changes_of(Put{"k", "w", Revision(7)}).empty());
  EXPECT_TRUE(changes_of(Read{"k"}).empty());
  EXPECT_EQ(changes_of(Remove{"k"}), "k@2");
}

TEST(WriteTransaction, GivesAllItsChangesOneRevision) {
  Keyspace space;
  std::vector<Change> changes;
  WriteTransaction transaction(space, changes);
  transaction.put("a", "1");
  transaction.put("b", "2");
  transaction.remove({"a"});
  EXPECT_EQ(space.revision, Revision(1));
  EXPECT_EQ(space.keys, 1U);
  EXPECT_EQ(changes.size(), 3U);
}

TEST_F(Operations, AboveTheVersionOfTheClusterLeaveNoTrace) {
  const std::string large(kFirstVersionValueBytesMax + 1, 'v');
  machine.save();
  const Digest before = machine.tree().digest();
  EXPECT_EQ(run(Put{"k", large}).result.code, ErrorCode::too_large);
  machine.save();
  EXPECT_EQ(machine.tree().digest(), before);
  EXPECT_FALSE(machine.find(kVersionKey));

  machine.apply({RaiseVersion{Version(2)}});
  machine.apply({RaiseVersion{kFirstVersion}});
  machine.save();
  machine = *StateMachine::load(machine.tree());
  EXPECT_EQ(machine.version(), Version(2));
  EXPECT_EQ(run(Put{"k", large}).result.code, ErrorCode::ok);
}

}  // namespace
}  // namespace paxledger::kv
