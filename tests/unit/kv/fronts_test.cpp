#include <gtest/gtest.h>

#include "kv/commands/origin.hpp"
#include "kv/user.hpp"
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
