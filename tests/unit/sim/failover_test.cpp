// How a cluster with the default settings replaces its leader.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "sim/run/simulation.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class Failover : public testing::Test {
 protected:
  void start(std::uint64_t seed, std::uint32_t nodes, std::uint64_t bytes_per_second = 0) {
    Plan plan;
    plan.seed = seed;
    plan.profile = Profile::usual();
    plan.profile.options.nodes = nodes;
    plan.profile.network.bytes_per_second = bytes_per_second;
    const auto watch = [this](const Event& event) {
      if (event.kind == Event::Kind::message && event.name == "Prepare") {
        ballots_.insert(event.ballot);
      }
    };
    simulation_ = std::make_unique<Simulation>(plan, watch, false);
    simulation_->run_until(milliseconds(700));
    ballots_.clear();
  }
  [[nodiscard]] NodeId leader() const {
    const World& world = simulation_->world();
    for (const NodeId node : world.nodes()) {
      if (world.running(node) && world.replica(node).role() == engine::Role::leader) return node;
    }
    return kNobody;
  }
  // Ends the leader, and returns how long it takes until there is another one.
  Duration replace_leader(FaultKind kind) {
    const Duration began = simulation_->now();
    simulation_->apply({.kind = kind, .node = leader()});
    while (leader() == kNobody && simulation_->step(began + seconds(30))) {
    }
    EXPECT_EQ(simulation_->failure(), "");
    return simulation_->now() - began;
  }

  std::unique_ptr<Simulation> simulation_;
  std::set<paxos::Ballot> ballots_;  // of candidates
};

TEST_F(Failover, AKilledLeaderIsReplacedAtOnceWithOneBallot) {
  for (std::uint32_t seed = 1; seed <= 40; ++seed) {
    start(seed, 3 + seed % 5);
    EXPECT_LT(replace_leader(FaultKind::kill), milliseconds(20)) << "seed " << seed;
    EXPECT_EQ(ballots_.size(), 1u) << "seed " << seed;
  }
}

TEST_F(Failover, ASilentLeaderIsReplacedAfterTheElectionTimeout) {
  start(1, 3);
  EXPECT_GT(replace_leader(FaultKind::crash), milliseconds(350));
}

TEST_F(Failover, PromisesThatTakeSecondsNeedNoSecondBallot) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    start(seed, 5, 25'000);
    const NodeId first = leader();
    // Node `slow` accepts a large value that is not chosen, since the others do not get it.
    const NodeId slow(first == NodeId(5) ? 4 : 5);
    const NodeId down(first == NodeId(3) ? 4 : 3);
    (void)simulation_->request(first, Operation::Kind::put, "small", "x", seconds(30));
    simulation_->run_until(simulation_->now() + milliseconds(200));
    simulation_->apply({.kind = FaultKind::kill, .node = down});
    (void)simulation_->request(first, Operation::Kind::put, "large", std::string(50'000, 'x'),
                               seconds(30));
    simulation_->run_until(simulation_->now() + milliseconds(1000));
    for (const auto& [id, flight] : simulation_->world().in_flight()) {
      if (flight.to == slow || !std::holds_alternative<paxos::Accept>(flight.message)) continue;
      simulation_->at(simulation_->now(),
                      {.kind = FaultKind::drop, .amount = static_cast<std::int64_t>(id)});
    }
    simulation_->run_until(simulation_->now() + milliseconds(1100));
    EXPECT_GT(replace_leader(FaultKind::kill), seconds(1)) << "seed " << seed;
    EXPECT_EQ(ballots_.size(), 1u) << "seed " << seed;
  }
}

}  // namespace
}  // namespace paxledger::sim
