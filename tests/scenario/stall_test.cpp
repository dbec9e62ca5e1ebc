// Faults that let heartbeats pass, and stop work (core/engine/consensus/health.hpp).

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "network/wire/peer/peer_lanes.hpp"
#include "scenario/play.hpp"
#include "sim/faults/fault.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t kPacketBytes = 1400;

std::string large_value() {
  std::string value(4000, 'x');
  return value;
}

bool is_large(const InFlight& flight) {
  return wire::payload_bytes(flight.message) > kPacketBytes;
}

engine::Holdup holdup_at(Play& play, NodeId node, NodeId peer) {
  const engine::Status status = play.world().status(node);
  return std::ranges::find(status.peers, peer, &engine::PeerStatus::node)->holdup;
}

// Writes twenty times a second at `node` until `goal` holds. Returns whether it did in time.
bool write_until(Play& play, NodeId node, std::uint64_t& sequence,
                 const std::function<bool()>& goal, Duration max_wait) {
  const Instant end = play.world().now() + max_wait;
  while (play.world().now() < end) {
    (void)play.put(node, ++sequence, "later");
    play.run(milliseconds(50));
    if (goal()) return true;
  }
  return false;
}

TEST(LostMessage, LaterWritesDoNotPostponeTheResendOfAnAccept) {
  Serving play(nodes(3));
  std::uint64_t sequence = 1;
  play.loses = is<paxos::Accept>;
  const RequestKey first = play.put(kOne, sequence, "first");
  play.run(milliseconds(5));
  play.loses = nullptr;
  const auto is_done = [&] { return play.code_of(first) == ErrorCode::ok; };
  EXPECT_TRUE(write_until(play, kOne, sequence, is_done, milliseconds(200)));
  play.expect_no_violations();
}

TEST(LostMessage, AFollowerRepeatsALostForwardItself) {
  Serving play(nodes(3));
  std::uint64_t sequence = 1;
  play.loses = is<paxos::Forward>;
  const RequestKey first = play.put(kTwo, sequence, "first");
  play.run(milliseconds(5));
  play.loses = nullptr;
  const auto is_done = [&] { return play.code_of(first) == ErrorCode::ok; };
  EXPECT_TRUE(write_until(play, kTwo, sequence, is_done, milliseconds(250)));
  play.expect_no_violations();
}

TEST(LostMessage, ASlowLeaderGetsNoSecondCopyOfACommand) {
  Serving play(nodes(3));
  play.slow_disks(seconds(1));
  int forwards = 0;
  play.on_sent = [&](const InFlight& flight) { forwards += is<paxos::Forward>(flight) ? 1 : 0; };
  EXPECT_TRUE(play.done(play.put(kTwo, 1, large_value())));
  EXPECT_EQ(forwards, 1);
}

TEST(StalledLeader, GivesWayAndDoesNotWinAgain) {
  Serving play(nodes(3));
  play.loses = [](const InFlight& flight) { return flight.from == kOne && is_large(flight); };
  const RequestKey large = play.put(kTwo, 1, large_value());
  ASSERT_TRUE(play.done(large, seconds(2)));
  const NodeId second = play.leader();
  EXPECT_NE(second, kOne);
  EXPECT_EQ(holdup_at(play, kOne, second), engine::Holdup::lost_data);

  // The third node cannot win without node 1, which must let it.
  ASSERT_TRUE(play.agree());
  play.world().kill(second, nullptr);
  play.run(milliseconds(500));
  ASSERT_TRUE(play.reach([&] { return play.leader() != kNobody; }, seconds(1)));
  EXPECT_NE(play.leader(), kOne);
  play.expect_no_violations();
}

TEST(StalledLeader, IsReplacedIfNoLargeCommandReachesIt) {
  for (const std::uint32_t count : {3U, 5U}) {
    Serving play(nodes(count));
    play.loses = [](const InFlight& flight) { return flight.to == kOne && is_large(flight); };
    EXPECT_TRUE(play.done(play.put(kTwo, 1, large_value()), seconds(3))) << count;
    EXPECT_NE(play.leader(), kOne);
    play.expect_no_violations();
  }
}

TEST(StalledLeader, StaysAndServesReadsIfNoOtherCouldDoBetter) {
  Serving play(nodes(3));
  const paxos::Ballot ballot = play.world().status(kOne).promised;
  ASSERT_TRUE(play.done(play.put(kOne, 1, "small")));
  play.loses = is_large;
  const RequestKey large = play.put(kOne, 2, large_value(), seconds(60));
  play.run(seconds(30));
  const engine::Status status = play.world().status(kOne);
  EXPECT_TRUE(status.is_stalled);
  EXPECT_EQ(status.oldest_proposal_age, seconds(30));
  EXPECT_EQ(status.promised, ballot);
  EXPECT_EQ(holdup_at(play, kOne, kTwo), engine::Holdup::lost_data);
  for (const NodeId node : {kOne, kTwo}) {
    const engine::Reply refusal = play.reply_to(play.put(node, 2 + node.value(), "small"));
    EXPECT_THAT(refusal.message, testing::HasSubstr("writes are stuck"));
  }
  EXPECT_TRUE(play.done(play.world().read(kTwo, "key", kv::Consistency::linearizable, seconds(1))));

  play.loses = nullptr;
  EXPECT_TRUE(play.done(large, seconds(1)));
  play.run(seconds(2));
  EXPECT_FALSE(play.world().status(play.leader()).is_stalled);
  EXPECT_EQ(holdup_at(play, kOne, kTwo), engine::Holdup::none);
  play.expect_no_violations();
}

TEST(StalledLeader, StaysIfAllDisksAreSlow) {
  Serving play(nodes(3));
  const paxos::Ballot ballot = play.world().status(kOne).promised;
  play.slow_disks(seconds(2));
  for (std::uint64_t sequence = 1; sequence <= 5; ++sequence) {
    const RequestKey key = play.put(kOne, sequence, "value");
    play.run(seconds(1));
    EXPECT_EQ(holdup_at(play, kOne, kTwo), engine::Holdup::slow_disk);
    ASSERT_TRUE(play.done(key, seconds(10)));
  }
  EXPECT_EQ(play.world().status(kOne).promised, ballot);
}

// Until then, it cannot help to replace a leader that fails.
TEST(SlowDisk, IsTrustedAgainSoonWhateverTheResendInterval) {
  Options options = nodes(3);
  options.timing.resend_interval = options.timing.election_timeout;
  Serving play(options);
  play.slow_disks(seconds(1));
  const RequestKey key = play.put(kOne, 1, "value");
  play.run(milliseconds(500));
  play.slow_disks(milliseconds(1));
  ASSERT_TRUE(play.done(key));
  ASSERT_TRUE(play.world().status(kTwo).disk_slow);
  play.run(4 * options.timing.election_timeout);
  EXPECT_FALSE(play.world().status(kTwo).disk_slow);
}

// Writes at the leader until these nodes have reported their full disks.
void fill_disks(Play& play, const std::set<NodeId>& full, std::uint64_t& sequence) {
  for (const NodeId node : full) {
    SimulatedDisk& disk = play.world().disk(node).disk();
    disk.limit_bytes(disk.bytes_used());
  }
  const auto is_full = [&](NodeId node) { return play.world().status(node).disk_full; };
  const auto are_full = [&] { return std::ranges::all_of(full, is_full); };
  ASSERT_TRUE(write_until(play, kOne, sequence, are_full, seconds(60)));
  play.run(milliseconds(200));
}

TEST(FullDisks, ALeaderThatMissedTheNewsOfRoomIsReplaced) {
  constexpr NodeId kFour{4};
  constexpr NodeId kFive{5};
  Serving play(nodes(5));
  std::uint64_t sequence = 0;
  fill_disks(play, {kThree, kFour, kFive}, sequence);
  play.loses = [&](const InFlight& flight) { return flight.to == kOne && flight.from >= kFour; };
  for (const NodeId node : {kFour, kFive}) play.world().disk(node).disk().limit_bytes(UINT64_MAX);

  ASSERT_TRUE(play.reach([&] { return play.leader() > kOne; }, seconds(3)));
  play.run(milliseconds(200));
  EXPECT_TRUE(play.done(play.put(kTwo, ++sequence, "value")));
  play.expect_no_violations();
}

TEST(FullDisks, TheLeaderStaysAndRefusesAtOnceWhileAFullNodeIsStopped) {
  Serving play(nodes(3));
  std::uint64_t sequence = 0;
  fill_disks(play, {kTwo, kThree}, sequence);
  const paxos::Ballot ballot = play.world().status(kOne).promised;
  play.world().kill(kThree, nullptr);
  play.run(seconds(10));

  EXPECT_EQ(play.world().status(kOne).promised, ballot);
  EXPECT_FALSE(play.world().status(kOne).is_stalled);
  const engine::Reply refusal = play.reply_to(play.put(kOne, ++sequence, "value"));
  EXPECT_THAT(refusal.message, testing::HasSubstr("the disks of 2 of 3 nodes are full"));
  play.expect_no_violations();
}

TEST(LostData, TheLeaderNamesAFollowerThatGetsOnlySmallPackets) {
  Serving play(nodes(3));
  play.loses = [](const InFlight& flight) { return flight.to == kThree && is_large(flight); };
  ASSERT_TRUE(play.done(play.put(kOne, 1, large_value())));
  play.run(milliseconds(1500));
  EXPECT_EQ(holdup_at(play, kOne, kThree), engine::Holdup::lost_data);
  EXPECT_EQ(holdup_at(play, kOne, kTwo), engine::Holdup::none);
  play.run(seconds(10));
  EXPECT_EQ(play.leader(), kOne);
}

TEST(LostData, ShowsInAnIdleClusterIfANodeCannotCatchUp) {
  Serving play(nodes(3));
  play.world().kill(kThree, nullptr);
  ASSERT_TRUE(play.done(play.put(kOne, 1, large_value())));
  play.run(seconds(2));
  play.loses = [](const InFlight& flight) { return flight.to == kThree && is_large(flight); };
  play.world().restart(kThree);
  play.run(seconds(3));
  EXPECT_EQ(holdup_at(play, kOne, kThree), engine::Holdup::lost_data);
}

TEST(LostData, APeerWhoseBlocksAreLostDoesNotSlowEachFetchDown) {
  Options options = nodes(3);
  options.limits.catch_up_bytes = 1;
  Serving play(options);
  play.world().kill(kThree, nullptr);
  for (std::uint64_t sequence = 1; sequence <= 30; ++sequence) {
    ASSERT_TRUE(play.done(play.put(kOne, sequence, "missed")));
  }
  play.loses = [](const InFlight& flight) {
    return flight.from == kTwo && is<paxos::Blocks>(flight);
  };
  play.world().restart(kThree);
  EXPECT_TRUE(play.agree(seconds(1)));
}

TEST(LostData, AHealthyClusterTestsNoLinks) {
  Serving play(nodes(3));
  play.on_sent = [](const InFlight& flight) {
    EXPECT_FALSE(is<paxos::LinkProbe>(flight) || is<paxos::ForwardCheck>(flight));
  };
  for (std::uint64_t sequence = 1; sequence <= 20; ++sequence) {
    ASSERT_TRUE(play.done(play.put(kTwo, sequence, large_value())));
    play.run(milliseconds(200));
  }
}

TEST(Detour, AFollowerThatIsCutOffFromTheLeaderServesThroughAPeer) {
  for (const auto& [from, to] : {std::pair{kOne, kThree}, std::pair{kThree, kOne}}) {
    Serving play(nodes(3));
    play.world().cut(from, to);
    EXPECT_TRUE(play.done(play.put(kThree, 1, "through node 2"), seconds(1)));
    ASSERT_TRUE(play.done(play.put(kOne, 2, "newest")));
    const RequestKey read =
        play.world().read(kThree, "key", kv::Consistency::linearizable, seconds(1));
    ASSERT_TRUE(play.done(read));
    EXPECT_EQ(play.value_of(read), "newest");
    EXPECT_EQ(play.world().status(kThree).detour, kTwo);
    EXPECT_EQ(play.leader(), kOne);

    play.world().mend_all();
    play.run(milliseconds(200));
    EXPECT_EQ(play.world().status(kThree).detour, kNobody);
    play.expect_no_violations();
  }
}

// A firewall can forget one of the two connections. Probes and writes then still arrive.
TEST(Detour, ReadsGoAroundALinkThatCarriesOnlyData) {
  for (const Link link : {Link{kOne, kThree}, Link{kThree, kOne}}) {
    Serving play(nodes(3));
    play.loses = [link](const InFlight& flight) {
      return flight.from == link.from && flight.to == link.to &&
             wire::lane_of(flight.message) == wire::Lane::control;
    };
    std::uint64_t sequence = 0;
    const RequestKey read =
        play.world().read(kThree, "key", kv::Consistency::linearizable, seconds(5));
    const auto is_done = [&] { return play.code_of(read) == ErrorCode::ok; };
    EXPECT_TRUE(write_until(play, kThree, sequence, is_done, seconds(2)));
    EXPECT_EQ(play.world().status(kThree).detour, kTwo);
    EXPECT_EQ(play.leader(), kOne);
    play.expect_no_violations();
  }
}

TEST(Detour, LargeCommandsGoAroundALinkThatLosesThem) {
  Serving play(nodes(3));
  play.loses = [](const InFlight& flight) {
    return flight.from == kThree && flight.to == kOne && is_large(flight);
  };
  EXPECT_TRUE(play.done(play.put(kThree, 1, large_value()), milliseconds(1500)));
  play.run(seconds(10));
  EXPECT_TRUE(play.done(play.put(kThree, 2, large_value()), milliseconds(10)));
  EXPECT_EQ(play.leader(), kOne);
  play.expect_no_violations();
}

TEST(FailedCandidate, LetsTheOthersRunFirst) {
  Serving play(nodes(3));
  play.loses = [](const InFlight& flight) {
    return flight.to == kTwo && is<paxos::Promise>(flight);
  };
  play.world().kill(kOne, nullptr);
  play.world().close_connection(kTwo, kOne);
  play.world().close_connection(kThree, kOne);
  EXPECT_TRUE(play.reach([&] { return play.leader() == kThree; }, milliseconds(1500)));
  play.expect_no_violations();
}

TEST(FailingLeader, IsReplacedIfOneFollowerIsUnheardAndTheOtherLosesData) {
  Serving play(nodes(3));
  play.loses = [](const InFlight& flight) {
    return flight.to == kOne && (flight.from == kTwo || is_large(flight));
  };
  EXPECT_TRUE(play.done(play.put(kThree, 1, large_value()), seconds(3)));
  EXPECT_NE(play.leader(), kOne);
  play.expect_no_violations();
}

// Heartbeats all arrive, so only the count of the other messages can show the loss.
bool is_mostly_lost(const InFlight& flight, Prng& prng) {
  return !is<paxos::Heartbeat>(flight) && prng.chance(2, 3);
}

TEST(FailingLeader, IsReplacedIfItsLinksLoseMostMessages) {
  Serving play(nodes(3));
  Prng prng(Seed{1});
  play.loses = [&](const InFlight& flight) {
    return across({kOne})(flight) && is_mostly_lost(flight, prng);
  };
  std::uint64_t sequence = 0;
  const auto is_replaced = [&] { return play.leader() != kOne && play.leader() != kNobody; };
  EXPECT_TRUE(write_until(play, kTwo, sequence, is_replaced, seconds(3)));
  play.expect_no_violations();
}

TEST(FailingLeader, StaysIfAllLinksLoseMostMessages) {
  Serving play(nodes(3));
  Prng prng(Seed{1});
  play.loses = [&](const InFlight& flight) { return is_mostly_lost(flight, prng); };
  std::uint64_t sequence = 0;
  EXPECT_FALSE(write_until(
      play, kTwo, sequence, [&] { return play.leader() != kOne; }, seconds(10)));
  play.expect_no_violations();
}

}  // namespace
}  // namespace paxledger::sim
