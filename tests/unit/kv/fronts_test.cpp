#include <gtest/gtest.h>

#include "core/kv/commands/front_lock.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/user.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::kv {
namespace {

CommandResult put_via(VersionedMachine& machine, std::uint64_t generation) {
  const std::string bytes = encode_command({Put{"k", "v"},
                                            machine.session,
                                            machine.sequence = machine.sequence.next(),
                                            {},
                                            Via{generation, "alice"}.encode()});
  return machine.apply(*parse_command(bytes)).result;
}

TEST(Fronts, ACommandRunsOnlyUnderTheSettingsThatItNames) {
  VersionedMachine frozen(Version(2));
  EXPECT_EQ(put_via(frozen, 0).code, ErrorCode::bad_request);
  EXPECT_EQ(frozen.run(ConfigureFronts{{}, "x"}).code, ErrorCode::bad_request);

  VersionedMachine machine;
  EXPECT_EQ(put_via(machine, 0).revision, Revision(1));
  machine.run(ConfigureFronts{{}, "x"});
  machine.reload();
  EXPECT_EQ(put_via(machine, 0).reason, Reason::fronts_changed);
  EXPECT_EQ(put_via(machine, 1).revision, Revision(2));

  machine.run(Put{std::string(kUserPrefix) + "key", encode_user({"app", Role::write, "k"})});
  machine.open("key");
  EXPECT_EQ(put_via(machine, 0).code, ErrorCode::ok) << "a user with a prefix has its own";
  machine.run(ConfigureFronts{"key", "x"});
  EXPECT_EQ(put_via(machine, 0).reason, Reason::fronts_changed);
}

TEST(Fronts, AClientCannotHideTheUserOfItsFront) {
  const std::string text = Author{"bob via admin", "front"}.text();
  EXPECT_TRUE(Author::parse(text).matches("front"));
  EXPECT_FALSE(Author::parse(text).matches("admin"));
}

constexpr std::string_view kAuthOff = "\x08\x01";
constexpr std::string_view kAuthOn = "\x08\x01\x10\x01";

// The name of the user is also its key.
void add_front_user(VersionedMachine& machine, const std::string& name, const std::string& prefix) {
  machine.run(Put{std::string(kUserPrefix) + name, encode_user({name, Role::write, prefix})});
}

TEST(FrontLock, SettingsThatCannotBeUnderstoodAreProtected) {
  for (const char* const open : {"", "\x08\x01", "\x08\x81\x01\x1a\x01x", "\x22\x01x"}) {
    EXPECT_FALSE(are_protected(open)) << printable(open);
  }
  for (const char* const closed : {"\x08\x01\x10\x01", "\x10\x01", "x", "\x08", "\x08\x01\x9a"}) {
    EXPECT_TRUE(are_protected(closed)) << printable(closed);
  }
}

TEST(FrontLock, HoldsForNewUsersWhoseKeysOtherAccountsProtect) {
  VersionedMachine machine(Version(4));
  for (const char* const prefix : {"shop/", "shop/a/", "s", "blog/"}) {
    add_front_user(machine, prefix, prefix);
  }
  add_front_user(machine, "all", "");
  add_front_user(machine, "early", "");
  machine.open("early");
  ASSERT_EQ(machine.run(RegisterFront{}).code, ErrorCode::ok);
  machine.run(ConfigureFronts{{}, kAuthOff});
  machine.run(ConfigureFronts{"shop/", kAuthOn});
  machine.reload();
  for (const char* const key : {"shop/a/", "s", "all", "a node", ""}) {
    EXPECT_TRUE(is_front_locked(machine.tree(), key)) << key;
  }
  for (const char* const key : {"shop/", "blog/", "early"}) {
    EXPECT_FALSE(is_front_locked(machine.tree(), key)) << key;
  }

  machine.open("all");
  EXPECT_EQ(machine.run(RegisterFront{}).reason, Reason::front_locked);
  machine.run(ConfigureFronts{"all", kAuthOff});
  EXPECT_EQ(machine.run(RegisterFront{}).code, ErrorCode::ok);

  machine.open("shop/");
  machine.run(RegisterFront{});
  add_front_user(machine, "shop/", "");
  EXPECT_TRUE(is_front_locked(machine.tree(), "shop/")) << "it has lost its prefix";
}

TEST(FrontLock, TheAccountsOfARemovedUserLockUntilTheyAreDropped) {
  VersionedMachine machine(Version(4));
  add_front_user(machine, "old", "shop/");
  add_front_user(machine, "new", "shop/");
  add_front_user(machine, "blog", "blog/");
  machine.run(ConfigureFronts{"old", kAuthOn});
  EXPECT_EQ(machine.run(RecordOwner{"old", {}}).code, ErrorCode::compare_failed);
  machine.run(Remove{std::string(kUserPrefix) + "old"});
  EXPECT_TRUE(is_front_locked(machine.tree(), "blog")) << "nobody knows what they protect";

  machine.run(RecordOwner{"old", encode_user({"old", Role::write, "shop/"})});
  EXPECT_FALSE(is_front_locked(machine.tree(), "blog"));
  EXPECT_TRUE(is_front_locked(machine.tree(), "new"));
  machine.run(RecordOwner{"old", {}});
  EXPECT_FALSE(is_front_locked(machine.tree(), "new"));

  machine.run(ConfigureFronts{{}, kAuthOn});
  machine.run(RecordOwner{});
  EXPECT_TRUE(is_front_locked(machine.tree(), "new")) << "the shared accounts stay";
}

TEST(Owners, LeasesMoveInBoundedStepsAndKeepTheirDeadlines) {
  VersionedMachine machine(Version(4));
  const auto grant = [&machine] {
    return decode_lease_ids(machine.run(GrantLease(1000)).value.view()).at(0);
  };
  machine.open("other");
  const LeaseId foreign = grant();
  machine.open("old");
  LeaseId last;
  for (std::size_t i = 0; i < kLeasesPerCommandMax; ++i) last = grant();
  const ClusterTime deadline = Leases::find(machine.tree(), last)->deadline;

  machine.open("new");
  add_front_user(machine, "new", "");
  const auto move = [&machine](LeaseId first) {
    return decode_lease_ids(machine.run(MoveLeases{"old", "new", first}).value.view());
  };
  EXPECT_EQ(move({}), (std::vector{last, LeaseId(kLeasesPerCommandMax - 1)}));
  EXPECT_EQ(machine.run(RevokeLease(last)).reason, Reason::lease_of_another_user);
  EXPECT_EQ(move(last), (std::vector{kNoLease, LeaseId(1)}));
  machine.reload();
  EXPECT_EQ(Leases::find(machine.tree(), last)->deadline, deadline);
  EXPECT_EQ(machine.run(RevokeLease(last)).code, ErrorCode::ok);
  EXPECT_EQ(machine.run(RevokeLease(foreign)).reason, Reason::lease_of_another_user);
}

TEST(Owners, NeedClusterVersion4AlsoThroughAFront) {
  VersionedMachine frozen(Version(3));
  const std::string via = Via().encode();
  for (const Operation& each : {Operation(RegisterFront{}), Operation(RecordOwner{"a", "b"}),
                                Operation(MoveLeases{"a", "b"})}) {
    EXPECT_EQ(frozen.run(each).code, ErrorCode::bad_request);
    EXPECT_EQ(need_of(Command{.operation = each, .via = via}).version, Version(4));
  }
}

ErrorCode adopt(VersionedMachine& machine, std::uint64_t after, std::string_view key,
                std::uint64_t revision, LeaseId lease = {}) {
  std::string body;
  append_le(body, after);
  append_entry(body, {key, "v", Revision(2), Revision(revision), 3, lease});
  const AdoptKeys operation{Revision(revision), body};
  return operation.check() ? machine.run(operation).code : ErrorCode::bad_request;
}

TEST(Adopt, KeepsNumbersAndLeases) {
  VersionedMachine machine;
  const LeaseId lease(77);
  EXPECT_EQ(adopt(machine, 0, "a", 5, lease), ErrorCode::not_found);
  machine.run(AdoptLeases{encode_lease_ids(std::array{lease, LeaseId(1000)})});
  EXPECT_EQ(adopt(machine, 0, "a", 5, lease), ErrorCode::ok);
  machine.reload();
  EXPECT_EQ(machine.find("a"), (Entry{"a", "v", Revision(2), Revision(5), 3, lease}));
  EXPECT_EQ(machine.run(RevokeLease(lease)).revision, Revision(6));
  EXPECT_EQ(machine.key_count(), 0U);
}

TEST(Adopt, IsOnlyForANewClusterAndInOrder) {
  VersionedMachine machine;
  EXPECT_EQ(adopt(machine, 5, "b", 9), ErrorCode::compare_failed) << "it has overtaken another";
  EXPECT_EQ(adopt(machine, 0, "a", 1), ErrorCode::bad_request) << "created after its revision";
  EXPECT_EQ(adopt(machine, 0, kNodesKey, 5), ErrorCode::bad_request);
  EXPECT_EQ(adopt(machine, 0, "a", 5), ErrorCode::ok);
  EXPECT_EQ(adopt(machine, 5, "a", 9), ErrorCode::compare_failed);
  VersionedMachine written = machine;
  written.run(Put{"x", ""});
  EXPECT_EQ(adopt(written, 6, "b", 9), ErrorCode::compare_failed);
  machine.run(Compact{Revision(5)});
  EXPECT_EQ(adopt(machine, 5, "b", 9), ErrorCode::compare_failed);

  VersionedMachine restored;
  restored.run(RaiseRevision{Revision(5)});
  EXPECT_EQ(adopt(restored, 5, "b", 9), ErrorCode::compare_failed);
}

}  // namespace
}  // namespace paxledger::kv
