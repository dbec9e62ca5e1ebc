#include <gtest/gtest.h>

#include <chrono>
#include <utility>

#include "core/engine/membership/version_gate.hpp"
#include "core/engine/replica.hpp"
#include "core/engine/writes/batch.hpp"

namespace paxledger::engine {
namespace {

constexpr Version kSecond{2};
constexpr paxos::Versions kNewProgram{kSecond, kSecond};

// Node 1 of three, with a program of the second version.
class Versioned : public testing::Test {
 protected:
  static constexpr ClusterId kId{5};

  static Replica started(Instant now) {
    Recovered recovered(kId);
    recovered.log_position = 10;
    return {paxos::Membership::of(3),
            {.self = NodeId(1), .cluster = kId, .program_version = kSecond},
            std::move(recovered),
            Seed{1},
            now};
  }
  Output step(Input input) {
    Output out;
    replica.step(std::move(input), now, out);
    return out;
  }
  Output hear(std::uint32_t node, paxos::Heartbeat heartbeat) {
    heartbeat.head = replica.applied().head();
    return step(Received{NodeId(node), heartbeat});
  }
  void pass(Duration time) {
    now = now + time;
    step(TimerFired{});
  }

  Instant now{std::chrono::seconds(5)};
  Replica replica = started(now);
};

TEST_F(Versioned, RaisesItsDirectoryOnlyWhileAllNodesRunTheNewProgram) {
  EXPECT_FALSE(hear(2, {.versions = kNewProgram}).raise_directory);
  step(ConnectionClosed{NodeId(2)});
  EXPECT_FALSE(hear(3, {.versions = kNewProgram}).raise_directory) << "node 2 may go back";
  pass(std::chrono::milliseconds(100));
  EXPECT_FALSE(hear(2, {}).raise_directory);
  EXPECT_EQ(hear(2, {.versions = kNewProgram}).raise_directory, kSecond);
  EXPECT_EQ(replica.status(now).versions.directory, kFirstVersion) << "it is not durable yet";
}

TEST_F(Versioned, StopsAtALeaderOrABlockOfAVersionThatItDoesNotKnow) {
  const paxos::Versions later{Version(3), Version(3), Version(3), Version(3)};
  EXPECT_FALSE(hear(2, {.versions = later}).unknown_version);
  const paxos::Ballot ballot{Epoch(1), Round(1), NodeId(2)};
  EXPECT_EQ(hear(2, {.promised = ballot, .leading = true, .versions = later}).unknown_version,
            Version(3));

  replica = started(now);
  pass(std::chrono::seconds(5));  // until it may catch up
  hear(2, {});
  hear(3, {});
  AppliedState peer(kId);
  const SharedBytes raise = kv::leader_command(kv::RaiseVersion{Version(3)});
  const auto block = peer.apply_batch(*decode_batch(encode_batch({}, 0, {raise}))).block;
  const paxos::Blocks blocks{Height(1), {SharedBytes(ledger::encode_block(block))}, peer.head()};
  EXPECT_EQ(step(Received{NodeId(2), blocks}).unknown_version, Version(3));
}

TEST_F(Versioned, WaitsForASilentPeerOnlyForAWhileAfterAMajorityHasReported) {
  pass(std::chrono::seconds(60));
  hear(2, {});
  pass(std::chrono::milliseconds(1100));
  EXPECT_TRUE(replica.non_voting());
  pass(std::chrono::milliseconds(100));
  EXPECT_FALSE(replica.non_voting());
  EXPECT_TRUE(hear(3, {.seen = {kFirstIncarnation, Epoch(1), 11}}).outdated) << "it has not voted";
  EXPECT_TRUE(replica.non_voting());
}

TEST_F(Versioned, IsOutdatedIfAnotherIncarnationVotedInALaterEpoch) {
  EXPECT_FALSE(hear(2, {.seen = {kFirstIncarnation, Epoch(1), 10}}).outdated);
  EXPECT_FALSE(hear(2, {.seen = {Incarnation(7), Epoch(1), 99}}).outdated);
  EXPECT_TRUE(hear(3, {.seen = {Incarnation(7), Epoch(2), 1}}).outdated);
}

TEST_F(Versioned, RefusesANewCommandForGoodOnlyIfItHearsAMajority) {
  const auto refusal = [this] {
    const SharedBytes grant(kv::encode_command(
        {.operation = kv::GrantLease(5000), .session = SessionId(1), .sequence = Sequence(1)}));
    const Output out = step(CommandsReceived{{{RequestKey(1), grant, Instant::never()}}});
    return std::get<kv::CommandResult>(out.replies.at(0).what).code;
  };
  pass(std::chrono::seconds(60));
  EXPECT_EQ(refusal(), ErrorCode::no_quorum) << "the others may have raised the version";
  hear(2, {});
  hear(3, {});
  EXPECT_EQ(refusal(), kv::need_of(kv::Operation(kv::GrantLease(5000))).code);
}

TEST(VersionGate, TakesNoVoterAndNoSnapshotThatAnOlderProgramCouldOpen) {
  VersionGate gate({.self = NodeId(1), .program_version = kSecond}, kFirstVersion, Instant());
  const paxos::Member fresh{NodeId(2), Incarnation(7)};
  const paxos::Membership next(Epoch(2), {{NodeId(1), kFirstIncarnation}, fresh});
  const paxos::Versions ready{kSecond, kSecond, kSecond, kSecond};
  gate.hear({NodeId(2), kFirstIncarnation}, ready);
  EXPECT_EQ(gate.unfit_voter(paxos::Membership::of(2), next, kSecond), NodeId(2));
  gate.hear(fresh, ready);
  EXPECT_EQ(gate.unfit_voter(paxos::Membership::of(2), next, kSecond), kNobody);

  EXPECT_TRUE(gate.may_store_snapshot({.snapshot = Height(5)}, Height(5)));
  EXPECT_FALSE(gate.may_store_snapshot({.snapshot = Height(4)}, Height(5)));
  EXPECT_FALSE(gate.may_store_snapshot({.snapshot = Height(5), .versions = ready}, Height(5)));
}

}  // namespace
}  // namespace paxledger::engine
