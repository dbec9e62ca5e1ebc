// Limits, large deletes and snapshots. tests/unit/history/model_test.cpp checks what leases do.
#include "core/kv/leases/leases.hpp"

#include <gtest/gtest.h>

#include "core/kv/state_machine.hpp"
#include "core/kv/transactions/transaction.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::kv {
namespace {

class LeasedKeys : public testing::Test {
 protected:
  LeasedKeys() {
    machine.apply({OpenSession{60'000}, SessionId(9)});
    machine.apply({RaiseVersion{kVersionMax}, SessionId(9)});
    lease = decode_lease_ids(run(GrantLease(100)).value.view()).at(0);
  }

  CommandResult run(const Operation& operation) {
    machine.advance_time(now);
    sequence = sequence.next();
    return machine.apply({operation, SessionId(1), sequence}).result;
  }
  ErrorCode attach(const std::string& prefix, std::size_t count) {
    TransactionWriter puts;
    for (std::size_t i = 0; i < count; ++i)
      puts.then({.kind = Step::Kind::put, .keys = {prefix + std::to_string(i)}, .lease = lease});
    return run(Transaction{puts.encode()}).code;
  }
  void expire_at(std::uint64_t microseconds) {
    machine.advance_time(now = ClusterTime(microseconds));
    const SharedBytes command = leader_command(ExpireLeases{encode_lease_ids({&lease, 1})});
    machine.apply(*parse_command(command.view()));
  }

  StateMachine machine;
  ClusterTime now;
  Sequence sequence;
  LeaseId lease;
};

TEST_F(LeasedKeys, GoInOneRevisionAndNotBeforeTheirTime) {
  attach("k/", 3);
  expire_at(100'000);
  EXPECT_EQ(machine.key_count(), 3U);
  expire_at(100'001);
  EXPECT_EQ(machine.key_count(), 0U);
  EXPECT_EQ(machine.revision(), Revision(2));
  EXPECT_TRUE(machine.leases().empty());
  EXPECT_EQ(machine.leases().index_bytes(), 0U);
}

TEST_F(LeasedKeys, ChosenIdsAreNotGivenOutAgain) {
  const auto grant = [this](LeaseId id) {
    return run(GrantLease(100, encode_lease_ids({&id, 1})));
  };
  EXPECT_EQ(grant(lease).code, ErrorCode::compare_failed);
  for (const LeaseId id : {lease.plus(1), lease.plus(3), LeaseId(UINT64_MAX)}) {
    EXPECT_EQ(decode_lease_ids(grant(id).value.view()), std::vector{id});
  }
  TransactionWriter puts;
  for (const char* key : {"a", "b"})
    puts.then({.kind = Step::Kind::put, .keys = {key}, .ttl_ms = 100});
  ASSERT_EQ(run(Transaction{puts.encode()}).code, ErrorCode::ok);
  EXPECT_EQ(machine.find("a")->lease, lease.plus(4));
  EXPECT_EQ(machine.find("b")->lease, lease.plus(5));

  machine.save();
  const auto loaded = StateMachine::load(machine.tree());
  ASSERT_TRUE(loaded);
  EXPECT_EQ(loaded->leases().size(), 6U);
  EXPECT_EQ(loaded->leases().last(), lease.plus(5));
}

TEST_F(LeasedKeys, OutliveAnExpiryThatARenewalOvertook) {
  attach("k/", 1);
  now = ClusterTime(150'000);
  EXPECT_TRUE(run(RenewLeases(encode_lease_ids({&lease, 1}))).value.empty());
  expire_at(150'001);
  EXPECT_EQ(machine.key_count(), 1U);
}

TEST_F(LeasedKeys, AreLimitedAndMakeRoomWhenALargeRangeIsDeleted) {
  ASSERT_EQ(attach("k/", kLeaseKeysMax), ErrorCode::ok);
  EXPECT_EQ(attach("other/", 1), ErrorCode::too_large);
  const KeyRange all = KeyRange::of_prefix("k/");
  run(Transaction{TransactionWriter().then({Step::Kind::remove, Keys::of(all)}).encode()});
  run(Put{"k/7", "has no lease"});
  EXPECT_EQ(attach("other/", 1), ErrorCode::ok);
  run(RevokeLease(lease));
  EXPECT_EQ(machine.key_count(), 1U);
  EXPECT_TRUE(machine.find("k/7"));
}

TEST_F(LeasedKeys, AreFoundAgainInTheTreeAlone) {
  attach("k/", 3);
  Tree tree = machine.tree();
  machine.leases().save(tree);
  Leases loaded;
  ASSERT_TRUE(loaded.load(tree));
  EXPECT_EQ(loaded.keys_of(tree, lease), machine.leases().keys_of(tree, lease));
  EXPECT_EQ(loaded.due(ClusterTime(100'001)), std::vector{lease});
  EXPECT_GT(loaded.next_ids(machine.tree(), Revision(0), 1), lease);
}

TEST(TimeToLive, IsATenthOfASecondToAYear) {
  EXPECT_FALSE(check_ttl(99).ok());
  EXPECT_TRUE(check_ttl(100).ok());
  EXPECT_TRUE(check_ttl(kLeaseMillisecondsMax).ok());
  EXPECT_FALSE(check_ttl(kLeaseMillisecondsMax + 1).ok());
}

TEST(TimeToLive, EndsAfterALargeDeleteFromVersion3OnWhateverANodeHasSwept) {
  VersionedMachine machine(Version(2));
  TransactionWriter puts;
  for (int i = 0; i < 1500; ++i)
    puts.then({.kind = Step::Kind::put, .keys = {"k/" + std::to_string(i)}, .ttl_ms = 60'000});
  machine.run(puts.then({.kind = Step::Kind::put, .keys = {"stays"}, .ttl_ms = 60'000}));
  const std::string without_keys(machine.run(GrantLease(60'000)).value.view());
  machine.run(TransactionWriter().then({Step::Kind::remove, {"k/", "k0"}}));
  VersionedMachine swept = machine;
  VersionedMachine loaded = machine;
  swept.sweep_leases(4096);
  loaded.reload();
  std::vector<LeaseId> ids = swept.leases().orphans();
  EXPECT_EQ(ids.size(), 1500U);
  EXPECT_EQ(ids, loaded.leases().orphans());

  ids.push_back(machine.find("stays")->lease);
  const std::string all = encode_lease_ids(ids) + without_keys;
  for (VersionedMachine* each : {&machine, &swept, &loaded}) {
    each->apply({ExpireLeases{all}});
    EXPECT_EQ(each->leases().size(), 1502U);
    each->apply({RaiseVersion{Version(3)}});
    each->apply({ExpireLeases{all}});
    EXPECT_EQ(each->leases().size(), 2U);
    EXPECT_TRUE(each->leases().orphans().empty());
  }
}

}  // namespace
}  // namespace paxledger::kv
