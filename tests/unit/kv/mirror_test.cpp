// Edge cases of a mirror. tests/unit/history/mirror_test.cpp compares random ones with the model.
#include <gtest/gtest.h>

#include "core/kv/mirror/mirror_state.hpp"
#include "core/kv/user.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::kv {
namespace {

struct Mirror : testing::Test {
  using Stage = MirrorRevision::Stage;

  Mirror() { machine.run(FollowEtcd{MirrorMark{7, 1, "https://etcd:2379"}.encode()}); }

  static Entry created(std::string_view key, std::uint64_t revision, std::uint64_t lease = 0) {
    return {key, "v", Revision(revision), Revision(revision), 1, LeaseId(lease)};
  }
  ErrorCode send(const Entry& entry, Stage stage = Stage::whole, std::uint16_t part = 0) {
    std::string body = MirrorRevision::Head{1, machine.revision(), part, stage}.encode();
    append_entry(body, entry);
    const MirrorRevision operation{entry.revision, body};
    const auto parsed = parse_command(encode_command({operation, SessionId(1), Sequence(1)}));
    return parsed ? machine.run(operation).code : parsed.error().code;
  }

  VersionedMachine machine;
};

TEST_F(Mirror, NeedsAnEmptyClusterOfVersion5) {
  const std::string mark = MirrorMark{7, 1}.encode();
  EXPECT_EQ(VersionedMachine(Version(4)).run(FollowEtcd{mark}).code, ErrorCode::bad_request);
  VersionedMachine used;
  used.run(Put{"k", "v"});
  EXPECT_EQ(used.run(FollowEtcd{mark}).code, ErrorCode::compare_failed);
}

TEST_F(Mirror, RefusesOtherWritesAfterARestartAndSaysWhereToWrite) {
  send(created("k", 5));
  machine.reload();
  const std::string transaction = TransactionWriter().then({Step::Kind::remove, {"k"}}).encode();
  for (const Operation& operation : std::initializer_list<Operation>{
           Put{"k", "w"}, Remove{"k"}, Increment{"n", 1}, Transaction{transaction},
           RaiseRevision{Revision(9)}, GrantLease(1000), RevokeLease(LeaseId(3))}) {
    const CommandResult result = machine.run(operation);
    EXPECT_EQ(result.reason, Reason::mirrored) << name_of(operation);
    EXPECT_NE(result.value.view().find("https://etcd:2379"), std::string_view::npos);
  }
  EXPECT_EQ(machine.revision(), Revision(5));
}

TEST_F(Mirror, ChangesItsNodesWithoutARevisionAndStillDetectsAConflict) {
  send(created("k", 5));
  const Revision first = machine.run(Put{kNodesKey, "one", Revision(0)}).revision;
  EXPECT_EQ(machine.run(Put{kNodesKey, "two", first}).code, ErrorCode::ok);
  EXPECT_EQ(machine.run(Put{kNodesKey, "three", first}).code, ErrorCode::compare_failed);
  EXPECT_EQ(machine.revision(), Revision(5));
}

TEST_F(Mirror, ShowsNoPartOfARevisionBeforeTheLast) {
  send(created("old", 5));
  send({.key = "old", .revision = Revision(6)}, Stage::continued);
  send(created("new", 6), Stage::continued, 1);
  machine.reload();
  EXPECT_TRUE(machine.find("old") && !machine.find("new"));
  EXPECT_EQ(send(created("last", 6), Stage::whole, 3), ErrorCode::compare_failed);
  EXPECT_EQ(send(created("last", 7), Stage::whole, 2), ErrorCode::compare_failed);
  EXPECT_EQ(send(created("last", 6), Stage::whole, 2), ErrorCode::ok);
  EXPECT_TRUE(!machine.find("old") && machine.find("new") && machine.find("last"));
  EXPECT_EQ(machine.tree().totals(KeyRange::of_prefix(kPartPrefix)).keys, 0U);
}

TEST_F(Mirror, RefusesEntriesThatEtcdCannotHave) {
  for (const Entry& entry : {created("", 5), created(kNodesKey, 5), created("k", 0),
                             Entry{"k", "v", Revision(6), Revision(5), 2},
                             Entry{.key = "k", .value = "v", .revision = Revision(5)}}) {
    EXPECT_EQ(send(entry), ErrorCode::bad_request);
  }
}

TEST_F(Mirror, EndsNoLeaseUntilItIsPromoted) {
  send(created("known", 5, 11));
  send(created("unknown", 6, 12));
  machine.reload();
  std::string lease;
  append_le(lease, std::uint64_t{11});
  append_le(lease, kLeaseMillisecondsMin);
  ASSERT_EQ(machine.run(AdoptLeases{lease}).code, ErrorCode::ok);
  const auto expire = [this] {
    machine.advance_time(ClusterTime(1'000'000));
    machine.apply({ExpireLeases(encode_lease_ids(std::array{LeaseId(11), LeaseId(12)}))});
  };
  expire();
  EXPECT_EQ(machine.key_count(), 2U);
  machine.apply({PromoteMirror{Revision(6)}, machine.session, machine.sequence.next()});
  expire();
  EXPECT_FALSE(machine.find("known"));
  EXPECT_EQ(Leases::find(machine.tree(), LeaseId(12)).value().ttl_ms, 3'600'000U);
}

TEST(Gaps, HaveTheMomentsBetweenTheirEnds) {
  const Gaps gaps{{{Revision(0), Revision(10), Timestamp(0), Timestamp(100)},
                   {Revision(20), Revision(30), Timestamp(200), Timestamp(300)}}};
  for (std::uint64_t n = 1; n < 40; ++n) {
    const bool is_known = n >= 10 && (n <= 20 || n >= 30);
    EXPECT_EQ(gaps.check({Revision(n), {}}).ok(), is_known) << n;
    EXPECT_EQ(gaps.check({{}, Timestamp(10 * n)}).ok(), is_known) << n;
    EXPECT_EQ(gaps.check_watch(Revision(n)).ok(), n >= 30) << n;
  }
  EXPECT_TRUE(gaps.check({Revision(20), Timestamp(250)}).ok());
  EXPECT_TRUE(gaps.check({}).ok());
}

TEST(Gaps, StayUnknownWhenTheListIsFull) {
  Gaps gaps;
  const std::uint64_t end = 10 * (Gaps::kCountMax + 5);
  for (std::uint64_t n = 0; n < end; n += 10) {
    gaps.open(Revision(n), Timestamp(n));
    gaps.close(Revision(n + 5), Timestamp(n + 5));
  }
  EXPECT_EQ(gaps.all.size(), Gaps::kCountMax);
  for (std::uint64_t n = 1; n < end; n += 10) EXPECT_TRUE(gaps.find({Revision(n), {}})) << n;
}

}  // namespace
}  // namespace paxledger::kv
