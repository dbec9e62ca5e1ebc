#include "kv/origin.hpp"

#include <gtest/gtest.h>

#include "kv/user.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::kv {
namespace {

TEST(IdBase, CountsOnceAndFromVersion3On) {
  EXPECT_EQ(VersionedMachine(Version(2)).apply({RaiseIds{500}}).result.code,
            ErrorCode::bad_request);
  VersionedMachine machine;
  machine.apply({RaiseIds{500}});
  machine.reload();
  machine.apply({RaiseIds{900}});
  EXPECT_EQ(decode_lease_ids(machine.run(GrantLease(100)).value.view()), std::vector{LeaseId(501)});
  machine.open();
  EXPECT_EQ(machine.session, SessionId(501));
}

TEST(IdBase, LeavesTheSkippedIdsToUsersWithAPrefix) {
  VersionedMachine machine;
  machine.run(Put{std::string(kUserPrefix) + "key", encode_user({"app", Role::write, "app/"})});
  const auto grant_and_revoke = [&machine] {
    const LeaseId id = decode_lease_ids(machine.run(GrantLease(100)).value.view()).at(0);
    machine.run(RevokeLease(id));
    return id;
  };
  const auto choose = [&machine](LeaseId id) {
    return machine.run(GrantLease(100, encode_lease_ids({&id, 1}))).code;
  };
  const LeaseId before = grant_and_revoke();
  machine.apply({RaiseIds{500}});
  const LeaseId after = grant_and_revoke();
  machine.open("key");
  EXPECT_EQ(choose(before), ErrorCode::compare_failed);
  EXPECT_EQ(choose(after), ErrorCode::compare_failed);
  EXPECT_EQ(choose(before.next()), ErrorCode::ok);
}

}  // namespace
}  // namespace paxledger::kv
