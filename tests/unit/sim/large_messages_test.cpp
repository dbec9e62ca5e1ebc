// Links that lose large messages, or stall at the first one.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "sim/plan/plan_json.hpp"
#include "sim/run/simulation.hpp"

namespace paxledger::sim {
namespace {

constexpr Link kLink{NodeId(1), NodeId(2)};
constexpr LinkEffect kDrops{.drop_large_permille = 1000, .above_bytes = 1400};
constexpr LinkEffect kStalls{.drop_large_permille = 1000, .above_bytes = 1400, .stalls = true};

paxos::Message accept_of(std::size_t bytes) {
  return paxos::Accept{.value = SharedBytes(std::string(bytes, 'x'))};
}

TEST(LargeMessages, AreLostWhileSmallOnesPass) {
  Network network({}, Prng(Seed{1}));
  network.disturb(kLink, kDrops);
  EXPECT_FALSE(network.fate_of(kLink, 1, accept_of(1361), {}).arrives_after);
  EXPECT_TRUE(network.fate_of(kLink, 2, accept_of(1360), {}).arrives_after);
  EXPECT_TRUE(network.fate_of({kLink.to, kLink.from}, 3, accept_of(4000), {}).arrives_after);
  EXPECT_FALSE(network.is_stuck(kLink));
}

TEST(LargeMessages, StallTheirLaneButNotTheOtherOne) {
  Network network({}, Prng(Seed{1}));
  network.disturb(kLink, kStalls);
  EXPECT_TRUE(network.fate_of(kLink, 1, accept_of(10), {}).arrives_after);
  EXPECT_TRUE(network.fate_of(kLink, 2, accept_of(4000), {}).is_stalled);
  EXPECT_TRUE(network.fate_of(kLink, 3, accept_of(10), {}).is_stalled);
  EXPECT_TRUE(network.fate_of(kLink, 4, paxos::Heartbeat{}, {}).arrives_after);
  EXPECT_TRUE(network.is_stuck(kLink));
  EXPECT_FALSE(network.is_busy(kLink, {}));
  EXPECT_EQ(network.release(kLink), (std::vector<std::uint64_t>{2, 3}));
  EXPECT_FALSE(network.is_stuck(kLink));
}

TEST(LargeMessages, ThatStalledArriveWhenTheFaultEnds) {
  using std::chrono::milliseconds;
  Plan plan;
  plan.profile = Profile::usual();
  plan.profile.options.nodes = 2;
  plan.profile.work.clients = 0;
  Simulation run(plan);
  run.run_until(milliseconds(1000));
  const std::vector<Link> links{kLink, {kLink.to, kLink.from}};
  run.apply({.kind = FaultKind::disturb, .links = links, .effect = kStalls});
  const std::size_t place = run.request(NodeId(1), Operation::Kind::put, "key",
                                        std::string(4000, 'x'), std::chrono::seconds(5));
  run.run_until(milliseconds(1100));
  EXPECT_FALSE(run.clients().history()[place].answered);
  run.apply({.kind = FaultKind::disturb, .links = links});
  run.run_until(milliseconds(1115));  // too early for a resend
  EXPECT_TRUE(run.clients().history()[place].is_done());
}

TEST(LargeMessages, NeedAProbabilityInAScript) {
  const Fault fault{.kind = FaultKind::disturb, .links = {kLink}, .effect = kStalls};
  EXPECT_EQ(parse_fault(to_json(fault), 3)->effect, kStalls);
  EXPECT_EQ(parse_fault(R"({"kind": "disturb", "above_bytes": 1400})", 3).error().message,
            "fault.drop_large_permille: expected 1 to 1000 with above_bytes or stalls");
}

}  // namespace
}  // namespace paxledger::sim
