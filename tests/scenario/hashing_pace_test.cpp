// When the nodes may take their time to hash a checkpoint.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "scenario/play.hpp"

namespace paxledger::sim {
namespace {

using namespace std::chrono_literals;

class HashingPace : public testing::Test, public Serving {
 protected:
  static constexpr std::size_t kInterval = 100'000;

  static Options options() {
    Options options = nodes(3);
    options.limits.checkpoint_bytes = kInterval;
    return options;
  }
  // With slow disks, no hashing ends unless a test runs it.
  HashingPace() : Serving(options()) { slow_disks(1ms); }

  void write(const std::string& key, std::size_t bytes) {
    const std::string value(bytes, 'v');
    const kv::Command command{kv::Put{key, value}, kSession, Sequence(++sequence_)};
    ASSERT_TRUE(done(world().propose(kOne, command, 5s)));
    run(200ms);
    ASSERT_TRUE(world().replica(kThree).applied().open_checkpoint());
  }
  std::ptrdiff_t slow_nodes() {
    return std::ranges::count_if(world().nodes(), [this](NodeId node) {
      return world().replica(node).may_hash_slowly(world().now());
    });
  }

 private:
  std::uint64_t sequence_ = 0;
};

TEST_F(HashingPace, IsFastForASmallState) {
  write("a", kInterval);
  EXPECT_EQ(slow_nodes(), 0);
}

TEST_F(HashingPace, IsSlowUntilTheNextCheckpointIsAlmostDue) {
  write("a", 3 * kInterval);
  write("b", kInterval / 2);
  EXPECT_EQ(slow_nodes(), 3);
  write("b", kInterval / 4);
  EXPECT_EQ(slow_nodes(), 0);
}

TEST_F(HashingPace, IsFastOnAllNodesWhileAProofWaitsAtOne) {
  write("a", 3 * kInterval);
  EXPECT_EQ(slow_nodes(), 3);
  world().prove(kTwo, {.range = kv::KeyRange::of_key("a")}, 5s);
  run(100ms);
  EXPECT_EQ(slow_nodes(), 0);
  run(1s);
  EXPECT_EQ(slow_nodes(), 0);
}

}  // namespace
}  // namespace paxledger::sim
