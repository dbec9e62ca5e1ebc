// A new cluster answers nothing below the lowest version (V0 in version_gate.hpp).
#include <gtest/gtest.h>

#include <chrono>

#include "scenario/play.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(NewCluster, HasTheLowestVersionInItsFirstBlockAlthoughANodeIsMissing) {
  Play play(nodes(3));
  play.world().kill(kThree, nullptr);
  play.elect(kOne);
  play.open(kTwo);
  EXPECT_EQ(play.world().versions().at(Height(1)), kVersionMin);
  const kv::Command grant{kv::GrantLease(5000), kSession, Sequence(1)};
  EXPECT_TRUE(play.done(play.world().propose(kTwo, grant, seconds(5))));
  play.expect_no_violations();
}

TEST(NewCluster, AnswersEvenALocalReadOnlyWithItsVersion) {
  Play play(nodes(3));
  play.loses = is<paxos::Accept>;
  const RequestKey read = play.world().read(kTwo, "key", kv::Consistency::local, seconds(30));
  play.run(seconds(2));
  EXPECT_EQ(play.world().open_requests(), 1U);
  play.loses = {};
  (void)play.reply_to(read);
  EXPECT_EQ(play.world().status(kTwo).versions.cluster, kVersionMin);
  play.expect_no_violations();
}

// The first block of node 1 is lost, so its successor fills that slot without the version. A
// command in the second slot would then run below it.
TEST(NewCluster, ProposesNoCommandBeforeItsVersionIsChosen) {
  Play play(nodes(3));
  play.loses = [](const InFlight& flight) {
    const auto* const accept = std::get_if<paxos::Accept>(&flight.message);
    return accept != nullptr && flight.from == kOne && accept->slot == Slot(1);
  };
  play.elect(kOne);
  (void)play.world().propose(kOne, {kv::OpenSession{3'600'000}, kSession}, seconds(10));
  play.run(milliseconds(100));
  play.world().kill(kOne, nullptr);
  play.elect(kTwo);
  play.run(milliseconds(100));
  EXPECT_EQ(play.world().versions().at(Height(1)), kVersionMin);
  play.expect_no_violations();
}

}  // namespace
}  // namespace paxledger::sim
