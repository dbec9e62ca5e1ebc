#include <gtest/gtest.h>

#include <chrono>
#include <utility>

#include "core/engine/membership/version_gate.hpp"
#include "core/engine/replica.hpp"
#include "core/engine/writes/batch.hpp"

namespace paxledger::engine {
namespace {

constexpr Version kNext = kVersionMin.next();
constexpr Version kUnknown = kNext.next();
constexpr paxos::Versions kOldProgram{kVersionMin, kVersionMin, kVersionMin, kVersionMin};
constexpr paxos::Versions kNewProgram{kNext, kNext, kVersionMin, kVersionMin};

// Node 1 of three, with a program of the version after the lowest.
class Versioned : public testing::Test {
 protected:
  static constexpr ClusterId kId{5};

  static Replica started(Instant now) {
    Recovered recovered(kId);
    recovered.log_position = 10;
    return {paxos::Membership::of(3),
            {.self = NodeId(1), .cluster = kId, .program_version = kNext},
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
  EXPECT_FALSE(hear(2, {.versions = kOldProgram}).raise_directory);
  EXPECT_EQ(hear(2, {.versions = kNewProgram}).raise_directory, kNext);
  EXPECT_EQ(replica.status(now).versions.directory, kVersionMin) << "it is not durable yet";
}

TEST_F(Versioned, AllowsNoHigherVersionWhileOldClientsHoldIt) {
  step(VersionHeld{true});
  hear(2, {.versions = kNewProgram});
  EXPECT_FALSE(hear(3, {.versions = kNewProgram}).raise_directory);
  EXPECT_EQ(replica.status(now).versions.allowed, kVersionMin) << "its heartbeats say so too";
  step(VersionHeld{false});
  EXPECT_EQ(hear(3, {.versions = kNewProgram}).raise_directory, kNext);
}

TEST_F(Versioned, StopsAtALeaderOrABlockOfAVersionThatItDoesNotKnow) {
  const paxos::Versions later{kUnknown, kUnknown, kUnknown, kUnknown};
  EXPECT_FALSE(hear(2, {.versions = later}).unknown_version);
  const paxos::Ballot ballot{Epoch(1), Round(1), NodeId(2)};
  EXPECT_EQ(hear(2, {.promised = ballot, .leading = true, .versions = later}).unknown_version,
            kUnknown);

  replica = started(now);
  pass(std::chrono::seconds(5));  // until it may catch up
  hear(2, {});
  hear(3, {});
  AppliedState peer(kId);
  const SharedBytes raise = kv::leader_command(kv::RaiseVersion{kUnknown});
  const auto block = peer.apply_batch(*decode_batch(encode_batch({}, 0, {raise}))).block;
  const paxos::Blocks blocks{Height(1), {SharedBytes(ledger::encode_block(block))}, peer.head()};
  EXPECT_EQ(step(Received{NodeId(2), blocks}).unknown_version, kUnknown);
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

TEST(VersionGate, RefusesANewCommandForGoodOnlyIfItHearsAMajority) {
  const Settings settings{.self = NodeId(1), .program_version = kNext};
  const Timing& timing = settings.timing;
  const Instant now{std::chrono::seconds(60)};
  VersionGate gate(settings, kVersionMin, Instant());
  paxos::Election election(NodeId(1), paxos::Membership::of(3),
                           {timing.heartbeat_interval, timing.election_timeout}, Seed{1},
                           Instant());
  const kv::Need need{kNext, "a new command"};
  EXPECT_EQ(gate.refusal(need, kVersionMin, election, now).code, ErrorCode::no_quorum)
      << "the others may have raised the version";
  for (const NodeId node : {NodeId(2), NodeId(3)}) {
    election.on_heard({node, kFirstIncarnation}, now);
    election.on_heartbeat(node, {}, now);
    gate.hear({node, kFirstIncarnation}, node == NodeId(2) ? kOldProgram : kNewProgram);
  }
  const Error refusal = gate.refusal(need, kVersionMin, election, now);
  EXPECT_EQ(refusal.code, need.code);
  EXPECT_EQ(
      refusal.message,
      "a new command needs cluster version 6, and the cluster has 5: node 2 runs an older program");
}

TEST(VersionGate, FoundsAClusterWithTheVersionThatAllHeardNodesAllow) {
  VersionGate gate({.self = NodeId(1), .program_version = kNext}, kVersionMin, Instant());
  gate.hear({NodeId(2), kFirstIncarnation}, kNewProgram);
  EXPECT_EQ(gate.of_new_cluster(), kNext) << "node 3 is down";
  gate.hear({NodeId(3), kFirstIncarnation}, kOldProgram);
  EXPECT_EQ(gate.of_new_cluster(), kVersionMin);
}

TEST(VersionGate, TakesNoVoterAndNoSnapshotThatAnOlderProgramCouldOpen) {
  VersionGate gate({.self = NodeId(1), .program_version = kNext}, kVersionMin, Instant());
  const paxos::Member fresh{NodeId(2), Incarnation(7)};
  const paxos::Membership next(Epoch(2), {{NodeId(1), kFirstIncarnation}, fresh});
  const paxos::Versions ready{kNext, kNext, kNext, kNext};
  gate.hear({NodeId(2), kFirstIncarnation}, ready);
  EXPECT_EQ(gate.unfit_voter(paxos::Membership::of(2), next, kNext), NodeId(2));
  gate.hear(fresh, ready);
  EXPECT_EQ(gate.unfit_voter(paxos::Membership::of(2), next, kNext), kNobody);

  EXPECT_TRUE(gate.may_store_snapshot({.snapshot = Height(5)}, Height(5)));
  EXPECT_FALSE(gate.may_store_snapshot({.snapshot = Height(4)}, Height(5)));
  EXPECT_FALSE(gate.may_store_snapshot({.snapshot = Height(5), .versions = ready}, Height(5)));
}

}  // namespace
}  // namespace paxledger::engine
