// A node fetches blocks at a moment when its heartbeats do not tell it all.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <variant>

#include "scenario/long_ledger.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// The peers have noticed a dispute since their last heartbeats, so only their blocks tell of it.
TEST(CatchUp, TakesNoBlocksThatTheirSenderCallsDisputed) {
  Options options = nodes(3);
  options.limits.catch_up_bytes = 1;
  Serving play(options);
  const Height had = play.world().status(kThree).head.height;
  play.loses = across({kThree});
  for (std::uint64_t sequence = 1; sequence <= 5; ++sequence) {
    ASSERT_TRUE(play.done(play.put(kOne, sequence, "v")));
  }

  int answers = 0;
  play.loses = [&](const InFlight& flight) {
    const auto* const blocks = std::get_if<paxos::Blocks>(&flight.message);
    if (blocks == nullptr || blocks->disputed) return is<paxos::Accept>(flight);
    paxos::Blocks disputed = *blocks;
    disputed.disputed = true;
    play.inject(flight.from, flight.to, disputed);
    ++answers;
    return true;
  };
  play.run(seconds(2));
  EXPECT_GT(answers, 0);
  EXPECT_EQ(play.world().status(kThree).head.height, had);

  play.loses = {};
  EXPECT_TRUE(play.agree());
  play.expect_no_violations();
}

// Only node 2 contradicts the rewritten blocks of node 1. It then reports a lower head, as it would
// after a power failure, which is no sign that it has given in.
TEST(CatchUp, ADisputeOutlastsTheNewestBlocksOfTheOtherSide) {
  Serving play(nodes(3));
  paxos::Heartbeat lower;
  play.on_sent = [&](const InFlight& flight) {
    const auto* const heartbeat = std::get_if<paxos::Heartbeat>(&flight.message);
    if (heartbeat != nullptr && flight.from == kTwo && flight.to == kOne) lower = *heartbeat;
  };
  play.run(milliseconds(200));
  play.on_sent = nullptr;
  ASSERT_TRUE(play.done(play.put(kOne, 1, "true")));
  ASSERT_TRUE(play.agree());
  const Height written = play.world().history().height();
  play.world().kill(kThree, nullptr);
  play.world().sync_blocks(kOne);
  play.world().kill(kOne, nullptr);
  play.world().forge(kOne, written);
  play.loses = [](const InFlight& flight) { return !is<paxos::Heartbeat>(flight); };
  play.world().restart(kOne);
  ASSERT_TRUE(play.reach([&] { return play.world().status(kOne).repairing; }, seconds(1)));

  play.world().kill(kTwo, nullptr);
  play.run(milliseconds(10));
  ASSERT_LT(lower.head.height, written);
  play.inject(kTwo, kOne, lower);
  play.run(milliseconds(10));
  const RequestKey read = play.world().read(kOne, "key", kv::Consistency::local, seconds(1));
  play.run(milliseconds(10));
  EXPECT_EQ(play.code_of(read), ErrorCode::repairing);
  play.expect_no_violations();
}

// Node 3 holds a value of the former leader. The new leader's Accept for that slot is on a slow
// link, and the heartbeats overtake it.
TEST(CatchUp, WaitsForAnAcceptAlthoughItHoldsAValueOfAnEarlierBallot) {
  Serving play(nodes(3));
  play.loses = [](const InFlight& flight) { return is<paxos::Accepted>(flight); };
  play.put(kOne, 1, "v");
  play.run(milliseconds(20));

  int fetches = 0;
  play.loses = [&](const InFlight& flight) {
    fetches += is<paxos::FetchBlocks>(flight) && flight.from == kThree ? 1 : 0;
    if (is<paxos::PreVote>(flight)) return flight.from != kTwo;
    return is<paxos::Accept>(flight) && flight.to == kThree;
  };
  play.world().sync_blocks(kOne);
  play.world().kill(kOne, nullptr);
  play.world().restart(kOne);
  for (int i = 0; i < 300; ++i) {
    play.world().report_busy(kThree, {.peer = kTwo, .receiving = true});
    play.run(milliseconds(10));
  }
  ASSERT_EQ(play.leader(), kTwo);
  EXPECT_EQ(fetches, 0);
  EXPECT_LT(play.world().status(kThree).head.height, play.world().status(kTwo).head.height);

  EXPECT_TRUE(play.agree()) << "it fetches once the link is idle";
  play.expect_no_violations();
}

// Node 3 has a new disk, and hears only late heartbeats from before an upgrade.
TEST(CatchUp, RaisesTheDirectoryWithTheBlockThatRaisesTheVersion) {
  LongLedger play(nodes(3));
  World& world = play.world();
  std::map<NodeId, InFlight> old_heartbeats;
  play.on_sent = [&](const InFlight& flight) {
    if (is<paxos::Heartbeat>(flight) && flight.to == kThree) old_heartbeats[flight.from] = flight;
  };
  play.run(milliseconds(200));
  play.on_sent = {};

  for (const NodeId node : world.nodes()) {
    world.kill(node, nullptr);
    world.install(node, kNextVersion);
    world.restart(node);
  }
  const auto is_raised = [&] { return world.status(kThree).versions.cluster == kNextVersion; };
  ASSERT_TRUE(play.reach(is_raised, seconds(10)));
  play.run(milliseconds(200));

  play.loses = [](const InFlight& flight) {
    const auto* const heartbeat = std::get_if<paxos::Heartbeat>(&flight.message);
    return heartbeat != nullptr && flight.to == kThree &&
           heartbeat->versions.cluster == kNextVersion;
  };
  play.lose_disk(kThree);
  for (int i = 0; i < 40; ++i) {
    for (auto [from, flight] : old_heartbeats) {
      flight.sent = world.now();
      world.resubmit(flight);
    }
    play.run(milliseconds(50));
  }
  EXPECT_TRUE(is_raised());
  EXPECT_EQ(world.disk(kThree).version(), kNextVersion);
}

}  // namespace
}  // namespace paxledger::sim
