#include "core/kv/commands/origin.hpp"

#include <gtest/gtest.h>

#include "core/kv/user.hpp"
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

Timestamp days_into_2026(std::uint64_t days) {
  return Timestamp((1'767'225'600 + days * 86'400) * 1'000'000);
}

TEST(Origin, IsOnlyWhereAClusterOfVersion3Began) {
  VersionedMachine frozen(Version(2));
  frozen.run(RaiseRevision{Revision(100)});
  EXPECT_FALSE(frozen.find(kOriginKey));

  VersionedMachine machine;
  machine.run(RaiseRevision{Revision(100)});
  machine.run(RaiseRevision{Revision(200)});
  const Origin origin = Origin::of(machine.tree());
  EXPECT_TRUE(origin.check_watch({Revision(1), ""}).ok()) << "it has seen nothing";
  EXPECT_FALSE(origin.check_watch({Revision(1), "k"}).ok());
  EXPECT_FALSE(origin.check_watch({Revision(100), ""}).ok());
  EXPECT_TRUE(origin.check_watch({Revision(101), ""}).ok());
}

TEST(Origin, RisesWithin14DigitsThroughTwentyYearlyRestores) {
  Origin origin;
  for (std::uint64_t day = 365; day <= 7300; day += 365) {
    const Revision backup = origin.revision.plus(30'000'000'000);
    const Revision first = origin.of_successor(backup, days_into_2026(day));
    EXPECT_GE(first, backup.plus(1'000'000'000'000));
    EXPECT_EQ(origin.of_successor(origin.revision.plus(5), days_into_2026(day + 1)),
              first.plus(8'640'000'000))
        << "an older backup, a day later";
    origin = {first, days_into_2026(day)};
  }
  EXPECT_LT(origin.revision, Revision(100'000'000'000'000));
}

TEST(Origin, RisesAboveLongRevisionsAndWithAWrongClock) {
  const Revision high(1'800'000'000'000'000);
  EXPECT_EQ(Origin().of_successor(high, Timestamp(0)), high.plus(1'000'000'000'000));
  EXPECT_LT(Origin().of_successor(high, days_into_2026(1)),
            Origin().of_successor(high, days_into_2026(2)));
}

}  // namespace
}  // namespace paxledger::kv
