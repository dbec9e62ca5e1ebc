#include "core/kv/state_machine.hpp"
#include "core/kv/user.hpp"

#include <gtest/gtest.h>

#include <string>

#include "core/kv/state_keys.hpp"
#include "core/kv/user.hpp"
#include "unit/kv/machine_client.hpp"

namespace paxledger::kv {
namespace {

using StateMachineMap = StateMachineTest;
using StateMachineScan = StateMachineTest;

// ---- the map

TEST_F(StateMachineMap, PutWritesAndOverwrites) {
  EXPECT_EQ(client.put("k", "one").code, ErrorCode::ok);
  EXPECT_EQ(value_of("k"), "one");
  EXPECT_EQ(client.put("k", "two").code, ErrorCode::ok);
  EXPECT_EQ(value_of("k"), "two");
  EXPECT_EQ(machine.key_count(), 1u);
}

TEST_F(StateMachineMap, RevisionCountsChangesAndNothingElse) {
  EXPECT_EQ(machine.revision(), Revision(0));
  EXPECT_EQ(client.put("a", "1").revision, Revision(1));
  EXPECT_EQ(client.put("b", "1").revision, Revision(2));
  client.read("a");
  client.remove("absent");
  client.compare_and_put("a", 99, "x");
  apply_bytes(machine, "no command");
  EXPECT_EQ(machine.revision(), Revision(2));
  EXPECT_EQ(client.compare_and_put("a", 1, "2").revision, Revision(3));
  EXPECT_EQ(client.remove("b").code, ErrorCode::ok);
  EXPECT_EQ(machine.revision(), Revision(4));
  EXPECT_EQ(machine.find("a")->revision, Revision(3));
}

TEST_F(StateMachineMap, RemoveOfAnAbsentKeyIsNotFound) {
  client.put("k", "v");
  EXPECT_EQ(client.remove("k").code, ErrorCode::ok);
  EXPECT_EQ(client.remove("k").code, ErrorCode::not_found);
  EXPECT_EQ(machine.find("k"), std::nullopt);
}

TEST_F(StateMachineMap, ReadGivesValueAndRevisionAndSharesLargeValues) {
  const std::string value(2000, 'v');
  client.put("k", value);
  const CommandResult found = client.read("k");
  EXPECT_EQ(found.code, ErrorCode::ok);
  EXPECT_EQ(found.value.view(), value);
  EXPECT_EQ(found.revision, Revision(1));
  EXPECT_EQ(found.value.view().data(), machine.find("k")->value.data());
  client.remove("k");
  EXPECT_EQ(found.value.view(), value);
  EXPECT_EQ(client.read("absent").code, ErrorCode::not_found);
}

TEST_F(StateMachineMap, KeepsTheNewestReceiptsOfWritesThatSucceeded) {
  const auto write = [this](CommandKind kind) {
    client.acknowledge(client.last());
    Layout command = client.command(kind, "k", "v");
    command.receipt = true;
    return client.apply(command).code;
  };
  for (std::size_t i = 0; i <= kReceiptsMax; ++i) write(CommandKind::put);
  EXPECT_EQ(write(CommandKind::compare_and_put), ErrorCode::compare_failed);
  EXPECT_FALSE(machine.find(numbered_key(kReceiptPrefix, 1)));
  EXPECT_EQ(parse_receipt(machine.find(numbered_key(kReceiptPrefix, 2))->value)->key, "k");
  EXPECT_EQ(machine.key_count(), 1U);
  EXPECT_EQ(client.put(numbered_key(kReceiptPrefix, 1), "forged").code, ErrorCode::bad_request);
}

TEST_F(StateMachineMap, CompareAndPutWritesOnlyAtTheExpectedRevision) {
  client.put("k", "one");
  const CommandResult failed = client.compare_and_put("k", 7, "two");
  EXPECT_EQ(failed.code, ErrorCode::compare_failed);
  EXPECT_EQ(failed.revision, Revision(1)) << "a failed comparison tells the revision to try";
  EXPECT_EQ(value_of("k"), "one");
  EXPECT_EQ(client.compare_and_put("k", 1, "two").code, ErrorCode::ok);
  EXPECT_EQ(value_of("k"), "two");
}

TEST_F(StateMachineMap, CompareAndPutWithRevisionZeroCreates) {
  EXPECT_EQ(client.compare_and_put("k", 0, "one").code, ErrorCode::ok);
  EXPECT_EQ(client.compare_and_put("k", 0, "two").code, ErrorCode::compare_failed);
  client.remove("k");
  EXPECT_EQ(client.compare_and_put("k", 0, "three").code, ErrorCode::ok);
  EXPECT_EQ(value_of("k"), "three");
}

TEST_F(StateMachineMap, RemovesOnlyAtTheExpectedRevisionIfOneIsGiven) {
  client.put("k", "one");
  Layout command = client.command(CommandKind::remove, "k");
  command.argument = 7;
  const CommandResult failed = client.apply(command);
  EXPECT_EQ(failed.code, ErrorCode::compare_failed);
  EXPECT_EQ(failed.revision, Revision(1));
  command = client.command(CommandKind::remove, "k");
  command.argument = 1;
  EXPECT_EQ(client.apply(command).code, ErrorCode::ok);
  EXPECT_EQ(machine.key_count(), 0u);
}

// So many keys that some share a place in the table of recent keys.
TEST_F(StateMachineMap, FindsEachOfManyKeys) {
  constexpr int kKeys = 1500;
  for (int key = 0; key < kKeys; ++key) client.put(std::to_string(key), "old");
  for (int key = 0; key < kKeys; key += 2) client.remove(std::to_string(key));
  for (int key = 0; key < kKeys; key += 3) client.put(std::to_string(key), "new");
  for (int key = 0; key < kKeys; ++key) {
    const std::string expected = key % 3 == 0 ? "new" : key % 2 != 0 ? "old" : "(none)";
    ASSERT_EQ(value_of(std::to_string(key)), expected);
  }
}

TEST_F(StateMachineMap, BytesThatAreNoCommandChangeNothing) {
  EXPECT_EQ(apply_bytes(machine, "").code, ErrorCode::bad_request);
  EXPECT_EQ(apply_bytes(machine, std::string(100, '\xff')).code, ErrorCode::bad_request);
  EXPECT_EQ(machine.key_count(), 0u);
}

// ---- scans

TEST_F(StateMachineScan, GivesTheKeysOfAPrefixInOrder) {
  for (const auto key : {"b/2", "a", "b/10", "b/1", "c", "b"}) client.put(key, key);
  const ScanPage page = scan(machine.tree(), "b/", "", 100, 1000);
  ASSERT_EQ(page.items.size(), 3u);
  EXPECT_EQ(page.items[0].key.view(), "b/1");
  EXPECT_EQ(page.items[1].key.view(), "b/10");
  EXPECT_EQ(page.items[2].key.view(), "b/2");
  EXPECT_EQ(page.items[2].value.view(), "b/2");
  EXPECT_EQ(page.items[2].revision, Revision(1));
  EXPECT_FALSE(page.more);
  EXPECT_EQ(scan(machine.tree(), "", "", 100, 1000).items.size(), 6u);
  EXPECT_TRUE(scan(machine.tree(), "x", "", 100, 1000).items.empty());
}

TEST_F(StateMachineScan, GoesOnAfterTheLastKeyUntilAllAreSeen) {
  for (int i = 0; i < 100; ++i) client.put("k" + std::to_string(i), "v");
  for (const std::size_t count_max : {1u, 7u, 99u, 100u, 101u}) {
    std::string after;
    std::size_t seen = 0;
    bool more = true;
    while (more) {
      const ScanPage page = scan(machine.tree(), "k", after, count_max, 100'000);
      ASSERT_LE(page.items.size(), count_max);
      ASSERT_FALSE(page.items.empty());
      EXPECT_GT(page.items.front().key.view(), after);
      after = page.items.back().key.view();
      seen += page.items.size();
      more = page.more;
    }
    EXPECT_EQ(seen, 100u);
  }
}

TEST_F(StateMachineScan, StopsAtItsBytesButGivesAtLeastOneItem) {
  const std::string value(100, 'v');
  for (const auto key : {"a", "b", "c"}) client.put(key, value);
  EXPECT_EQ(scan(machine.tree(), "", "", 100, 202).items.size(), 2u);
  EXPECT_EQ(scan(machine.tree(), "", "", 100, 201).items.size(), 1u);
  EXPECT_TRUE(scan(machine.tree(), "", "", 100, 201).more);
  EXPECT_EQ(scan(machine.tree(), "", "", 100, 0).items.size(), 1u);
  EXPECT_EQ(scan(machine.tree(), "", "", 0, 1000).items.size(), 1u);
}

TEST_F(StateMachineScan, MaySkipToAKeyOutsideOfThePrefix) {
  for (const auto key : {"a", "b1", "b2", "c"}) client.put(key, "v");
  EXPECT_EQ(scan(machine.tree(), "b", "a", 100, 1000).items.size(), 2u);
  EXPECT_EQ(scan(machine.tree(), "b", "b1", 100, 1000).items.size(), 1u);
  EXPECT_EQ(scan(machine.tree(), "b", "b", 100, 1000).items.size(), 2u);
  EXPECT_TRUE(scan(machine.tree(), "b", "c", 100, 1000).items.empty());
}

TEST_F(StateMachineScan, LeavesOutSystemKeysUnlessTheyAreAskedFor) {
  const std::string system(kSystemPrefix);
  for (const auto& key : {std::string("a"), system + "1", system + "2"}) client.put(key, "v");
  const ScanPage all = scan(machine.tree(), "", "", 1, 1000);
  EXPECT_EQ(all.items.size(), 1u);
  EXPECT_FALSE(all.more);
  client.put("\xff\xff", "v");
  EXPECT_EQ(scan(machine.tree(), "", system + "1", 100, 1000).items.size(), 1u);
  EXPECT_EQ(scan(machine.tree(), "\xff", "", 100, 1000).items.size(), 1u);
  EXPECT_EQ(scan(machine.tree(), system, "", 100, 1000).items.size(), 2u);
}

TEST_F(StateMachineScan, FindsPrefixesOfHighBytes) {
  client.put("\xff\xff", "v");
  client.put("\xff\xff\x01", "v");
  EXPECT_EQ(scan(machine.tree(), "\xff\xff", "", 100, 1000).items.size(), 2u);
}

}  // namespace
}  // namespace paxledger::kv
