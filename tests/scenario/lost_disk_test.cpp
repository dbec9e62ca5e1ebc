// What a node may not do after it lost its log, or some of its blocks.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "core/engine/writes/batch.hpp"
#include "disk/storage/disk/disk.hpp"
#include "scenario/play.hpp"
#include "sim/disk/simulated_disk.hpp"
#include "sim/faults/random_faults.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// --- lost disks -------------------------------------------------------------------------------

// Two of five disks are lost, one after the other. Node 2 votes for a value of node 1, which then
// is alone and does not notice, since its clock is slow. The vote is still on its way when both
// nodes have become voters again. The old vote of node 2, a new one of node 3 and the leader would
// be a majority by number only.
TEST(LostDisk, OfAnotherNodeDoesNotBringAForgottenVoteToLife) {
  Serving play(nodes(5));
  const Height before = play.world().status(kOne).head.height;
  play.world().set_clock_rate(kOne, -World::kClockRatePpmMax);
  std::vector<InFlight> held;
  bool alone = true;  // node 1, but for what this test hands on
  play.loses = [&](const InFlight& flight) {
    const bool crosses = alone && (flight.from == kOne || flight.to == kOne);
    const bool vote = is<paxos::Accepted>(flight) && flight.from == kTwo;
    const bool second = is<paxos::Accept>(flight) && flight.to == kThree;
    if (crosses && held.size() < 2 && (vote || second)) held.push_back(flight);
    return crosses && !(is<paxos::Accept>(flight) && flight.to == kTwo);
  };
  play.put(kOne, 1, "v", seconds(60));
  play.run(milliseconds(20));
  ASSERT_EQ(held.size(), 2u);
  for (const NodeId lost : {kTwo, kThree}) {
    play.lose_disk(lost);
    ASSERT_TRUE(play.votes_again(lost));
  }
  ASSERT_EQ(play.world().status(kOne).role, engine::Role::leader);
  alone = false;
  play.loses = [&](const InFlight& flight) {  // only what was held, and what comes of it
    return !is<paxos::Accept>(flight) && !is<paxos::Accepted>(flight);
  };
  for (const auto& flight : held) play.inject(flight.from, flight.to, flight.message);
  play.run(milliseconds(5));
  EXPECT_EQ(play.world().status(kOne).head.height, before)
      << "node 1 counts a vote that nobody remembers";
  play.loses = nullptr;
  play.world().set_clock_rate(kOne, 0);
  EXPECT_TRUE(
      play.reach([&] { return play.world().status(kOne).head.height > before; }, seconds(60)));
  play.expect_no_violations();
}

// Node 2 has lost its disk, and has got everything back, when the new disk refuses to sync it. It
// must not have said before that it is whole; and once it has said so, a power failure changes
// nothing.
TEST(LostDisk, IsMadeGoodOnceTheBlocksAreDurableAndIsNotSaidToBeSooner) {
  Serving play(nodes(3));
  for (std::uint64_t sequence = 1; sequence <= 20; ++sequence) {
    ASSERT_TRUE(play.done(play.put(kOne, sequence, "v" + std::to_string(sequence))));
  }
  World& world = play.world();
  const auto whole = [&] {
    return world.running(kTwo) && !world.status(kTwo).repairing && !world.status(kTwo).non_voting;
  };
  world.wipe(kTwo);
  world.restart(kTwo);
  world.disk(kTwo).disk().fail_sync_of("/blocks/");
  ASSERT_TRUE(play.reach([&] { return whole() || !world.running(kTwo); }, seconds(5)));
  EXPECT_FALSE(whole()) << "that is not on its disk";

  world.restart(kTwo);
  EXPECT_FALSE(world.status(kTwo).repairing) << "a start syncs what it finds";
  world.crash(kTwo, nullptr);
  play.loses = [](const InFlight& flight) { return !is<paxos::Heartbeat>(flight); };
  world.restart(kTwo);
  EXPECT_FALSE(world.status(kTwo).repairing) << describe(world.status(kTwo));
  EXPECT_TRUE(play.reach(whole, seconds(5))) << "it needs only the heartbeats of its peers";
  play.expect_no_violations();
}

// Chance may take a minority of disks. One that was lost counts until what came back is durable.
TEST(LostDisk, CountsAsLostUntilTheBlocksAreDurable) {
  Serving play(nodes(3));
  ASSERT_TRUE(play.done(play.put(kOne, 1, "v")));
  World& world = play.world();
  world.wipe(kTwo);
  world.set_instant_disk(kTwo, false);
  world.restart(kTwo);
  for (int i = 0; i < 5000 && world.status(kTwo).epoch < Epoch(2); ++i) {
    play.run(milliseconds(1));
    if (world.disk(kTwo).writing()) world.complete_writes(kTwo, 1);
    world.serve_load(kTwo);
  }
  ASSERT_EQ(world.status(kTwo).epoch, Epoch(2));
  ASSERT_FALSE(world.status(kTwo).repairing);

  const auto others_lost = [&] {
    Profile profile = Profile::usual();
    profile.faults.disks = true;
    profile.faults.bit_flips = true;
    int lost = 0;
    RandomFaults faults(
        world, Prng(Seed{1}), profile, [](Duration, const std::function<void()>&) {},
        [&](const Fault& fault) {
          const bool of_disks = fault.kind == FaultKind::lose_disk ||
                                fault.kind == FaultKind::damage ||
                                fault.kind == FaultKind::flip_bit;
          lost += of_disks && fault.node != kTwo ? 1 : 0;
        });
    for (int i = 0; i < 500; ++i) faults.inject();
    return lost;
  };
  EXPECT_EQ(others_lost(), 0);
  world.serve_sync(kTwo);
  EXPECT_GT(others_lost(), 0);
  play.expect_no_violations();
}

// A value is chosen by nodes 1, 2 and 3. Nodes 2 and 3 lose their disks at once, node 1 goes down.
// Neither can bound the votes of the other: they wait for node 1.
TEST(LostDisk, OfTwoNodesAtOnceIsNotHealedByThemAlone) {
  Serving play(nodes(5));
  play.loses = [&](const InFlight& flight) {
    return is<paxos::Accept>(flight) && flight.to > kThree;
  };
  const RequestKey put = play.put(kOne, 1, "v");
  ASSERT_TRUE(play.done(put));
  const Height height = play.world().status(kOne).head.height;
  play.world().crash(kOne, nullptr);
  play.loses = [&](const InFlight& flight) { return is<paxos::Accept>(flight); };
  for (const NodeId lost : {kTwo, kThree}) play.world().wipe(lost);
  for (const NodeId lost : {kTwo, kThree}) play.world().restart(lost);
  play.loses = nullptr;
  play.run(seconds(20));
  EXPECT_EQ(play.leader(), kNobody);
  play.world().restart(kOne);
  EXPECT_TRUE(
      play.reach([&] { return play.world().status(kTwo).head.height > height; }, seconds(10)));
  play.expect_no_violations();
}

// Two of three nodes cannot tell how they voted, and the third one is not a majority.
TEST(LostDisk, DamageOfMostLogsStopsTheClusterAndLosesNothing) {
  Serving play(nodes(3));
  for (std::uint64_t sequence = 1; sequence <= 5; ++sequence) {
    ASSERT_TRUE(play.done(play.put(kOne, sequence, "v" + std::to_string(sequence))));
  }
  World& world = play.world();
  world.sync_blocks(kOne);  // unsynced blocks would only come back with the next decision
  const auto blocks = world.disk(kOne).blocks();
  for (const NodeId node : {kOne, kTwo, kThree}) world.crash(node, nullptr);
  for (const NodeId node : {kTwo, kThree}) {
    SimulatedDisk& disk = world.disk(node).disk();
    for (const std::string& path : disk.paths()) {
      if (path.ends_with("1.log")) disk.flip(path, storage::kSectorBytes + 40, 1);
    }
  }
  for (const NodeId node : {kOne, kTwo, kThree}) world.restart(node);
  play.run(seconds(20));
  EXPECT_EQ(play.leader(), kNobody);
  for (const NodeId node : {kTwo, kThree}) EXPECT_TRUE(world.status(node).non_voting);
  EXPECT_EQ(world.disk(kOne).blocks(), blocks);
  play.expect_no_violations();
}

// Node 2 may have promised more than it remembers, so it accepts nothing from a leader of the time
// before.
TEST(LostDisk, EndsTheBallotsOfTheTimeBefore) {
  Serving play(nodes(3));
  const auto old_ballot = play.world().status(kOne).promised;
  play.lose_disk(kTwo);
  ASSERT_TRUE(play.votes_again(kTwo));
  const Slot slot(play.world().status(kTwo).head.height.value() + 1);
  play.inject(
      kOne, kTwo,
      paxos::Accept{old_ballot, slot, engine::encode_batch({Timestamp(1)}, 0, {}), Slot(0)});
  play.loses = [&](const InFlight& flight) { return !is<paxos::Accept>(flight); };
  play.run(milliseconds(2));
  EXPECT_FALSE(play.world().replica(kTwo).durable().accepted.contains(slot));
  play.expect_no_violations();
}

// Node 5 accepted what was never chosen, and nothing else is written.
TEST(LostDisk, IsHealedEvenIfNothingIsEverWrittenAgain) {
  Options options = nodes(5);
  options.limits.batch_commands_max = 1;
  Serving play(options);
  const NodeId five(5);
  play.loses = across({kOne, five});
  for (std::uint64_t sequence = 1; sequence <= 6; ++sequence) {
    play.put(kOne, sequence, "never chosen", milliseconds(300));
  }
  ASSERT_TRUE(play.reach(
      [&] {
        const NodeId leads = play.leader();
        return leads != kNobody && leads != kOne;
      },
      seconds(10)));
  play.world().crash(kOne, nullptr);
  play.loses = nullptr;
  play.run(seconds(1));
  const NodeId lost = play.leader() == kTwo ? kThree : kTwo;
  play.lose_disk(lost);
  EXPECT_TRUE(play.reach([&] { return !play.world().status(lost).repairing; }, seconds(5)))
      << describe(play.world().status(lost));
  play.expect_no_violations();
}

// --- damaged blocks ---------------------------------------------------------------------------

// The leader knows of the newest decision before anybody else. If it then finds a damaged block
// while another node is down, the node that is left has accepted that decision and does not know
// it: neither can go on without the other's vote. The leader's log is whole, so it may vote.
TEST(DamagedBlocks, DoNotSilenceANodeWhoseLogTellsWhatItVoted) {
  Serving play(nodes(3));
  play.world().crash(kThree, nullptr);
  const RequestKey put = play.put(kOne, 1, "v");
  ASSERT_TRUE(play.done(put));
  const Height height = play.world().status(kOne).head.height;
  ASSERT_LT(play.world().status(kTwo).head.height, height);

  play.world().disk(kOne).sync_blocks();
  play.world().crash(kOne, nullptr);
  play.world().disk(kOne).damage_blocks(Height(height.value() - 1));
  play.world().restart(kOne);
  EXPECT_TRUE(play.world().status(kOne).repairing);
  EXPECT_TRUE(play.reach([&] { return !play.world().status(kOne).repairing; }, seconds(5)))
      << describe(play.world().status(kOne)) << "\n"
      << describe(play.world().status(kTwo));
  EXPECT_NE(play.leader(), kNobody);
  play.expect_no_violations();
}

}  // namespace
}  // namespace paxledger::sim
