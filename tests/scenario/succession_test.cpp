// People choose the leader (core/engine/membership/succession.hpp).

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "network/wire/peer/peer_lanes.hpp"
#include "scenario/play.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

Options preferring(std::vector<std::uint64_t> preferred) {
  Options options = nodes(3);
  options.preferred = std::move(preferred);
  return options;
}

// Node 1 must refuse to let `wanted` lead, and go on as before.
void expect_no_hand_over(Play& play, NodeId wanted, ErrorCode code, const std::string& why) {
  const paxos::Ballot ballot = play.world().status(kOne).promised;
  const engine::Reply reply = play.reply_to(play.world().lead(kOne, wanted, seconds(5)));
  EXPECT_EQ(std::get<kv::CommandResult>(reply.what).code, code);
  EXPECT_THAT(reply.message, testing::HasSubstr(why));
  EXPECT_TRUE(play.done(play.put(kOne, 100, "afterwards"), milliseconds(10)));
  EXPECT_EQ(play.world().status(kOne).promised, ballot);
}

TEST(Succession, TakesAFewRoundTripsAndNoBlocksWhileWritesAreOpen) {
  Serving play(nodes(3));
  play.on_sent = [](const InFlight& flight) { EXPECT_FALSE(is<paxos::FetchBlocks>(flight)); };
  const RequestKey before = play.put(kOne, 1, "open");
  const RequestKey lead = play.world().lead(kOne, kThree, seconds(5));
  const RequestKey during = play.put(kTwo, 2, "during");
  play.run(milliseconds(20));
  for (const RequestKey key : {before, lead, during}) EXPECT_EQ(play.code_of(key), ErrorCode::ok);
  EXPECT_EQ(play.leader(), kThree);
  play.expect_no_violations();
}

TEST(Succession, NobodyRunsAgainstASuccessorWhosePrepareWaitsForItsDisk) {
  Serving play(nodes(3));
  play.world().set_instant_disk(kThree, false);
  play.on_sent = [](const InFlight& flight) { EXPECT_FALSE(is<paxos::PreVote>(flight)); };
  const RequestKey lead = play.world().lead(kOne, kThree, seconds(5));
  play.run(Timing().election_timeout * 3 / 4);
  ASSERT_EQ(play.world().status(kThree).role, engine::Role::candidate);
  play.world().set_instant_disk(kThree, true);
  EXPECT_TRUE(play.done(lead));
  EXPECT_EQ(play.leader(), kThree);
  play.expect_no_violations();
}

TEST(Succession, IsRefusedForANodeThatIsUnknownOrDown) {
  Serving play(nodes(3));
  expect_no_hand_over(play, NodeId(9), ErrorCode::bad_request, "node 9 is unknown");
  play.world().crash(kThree, nullptr);
  play.run(seconds(1));
  expect_no_hand_over(play, kThree, ErrorCode::compare_failed, "node 3 is down");
}

TEST(Succession, IsRefusedForANodeThatIsBehind) {
  Serving play(nodes(3));
  play.loses = [](const InFlight& flight) {
    return flight.to == kThree && (is<paxos::Accept>(flight) || is<paxos::Blocks>(flight));
  };
  ASSERT_TRUE(play.done(play.put(kOne, 1, "missed")));
  play.run(seconds(1));
  expect_no_hand_over(play, kThree, ErrorCode::compare_failed, "node 3 is behind");
}

TEST(Succession, TheLeaderGoesOnIfTheSuccessorDoesNotTakeOver) {
  Serving play(nodes(3));
  play.loses = is<paxos::TakeOver>;
  expect_no_hand_over(play, kThree, ErrorCode::timeout, "node 3 has not taken over");
}

TEST(PreferredLeader, WinsTheFirstElection) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Options options = preferring({3});
    options.seed = Seed{seed};
    Play play(options);
    ASSERT_TRUE(play.reach([&] { return play.leader() != kNobody; }, seconds(1)));
    EXPECT_EQ(play.leader(), kThree) << "seed " << seed;
  }
}

TEST(PreferredLeader, GetsTheLeadBackAfterAWhileAndKeepsItFromAnotherPreferredNode) {
  Play play(preferring({2, 3}));
  ASSERT_TRUE(play.reach([&] { return play.leader() != kNobody; }, seconds(1)));
  play.run(seconds(1));
  ASSERT_TRUE(play.done(play.world().lead(play.leader(), kOne, seconds(5))));
  play.run(seconds(3));
  EXPECT_EQ(play.leader(), kOne);
  play.run(seconds(2));
  ASSERT_EQ(play.leader(), kTwo);
  const paxos::Ballot ballot = play.world().status(kTwo).promised;
  play.run(seconds(30));
  EXPECT_EQ(play.world().status(kTwo).promised, ballot);
  play.expect_no_violations();
}

TEST(PreferredLeader, DoesNotGetTheLeadBackWhileItsLargePacketsAreLost) {
  Play play(preferring({1}));
  play.elect(kOne);
  play.open(kOne);
  play.loses = [](const InFlight& flight) {
    return flight.from == kOne && wire::payload_bytes(flight.message) > 1400;
  };
  ASSERT_TRUE(play.done(play.put(kTwo, 1, std::string(4000, 'x'))));
  const paxos::Ballot ballot = play.world().status(kTwo).promised;
  play.run(seconds(30));
  EXPECT_EQ(play.world().status(kTwo).promised, ballot);

  play.loses = nullptr;
  EXPECT_TRUE(play.reach([&] { return play.leader() == kOne; }, seconds(6)));
  play.expect_no_violations();
}

}  // namespace
}  // namespace paxledger::sim
