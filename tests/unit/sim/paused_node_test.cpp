// A paused node takes no requests; they wait in its sockets.
#include <gtest/gtest.h>

#include <chrono>
#include <set>

#include "unit/sim/one_node.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;

class PausedNode : public testing::Test {
 protected:
  PausedNode() { elect_only_node(world); }
  Listeners listeners() {
    Listeners listeners;
    listeners.answered = [this](const Answered& answered) { replies.insert(answered.request.key); };
    return listeners;
  }
  RequestKey read() {
    return world.read(kOnlyNode, "key", kv::Consistency::local, milliseconds(50));
  }

  std::set<RequestKey> replies;
  World world{one_node(), listeners()};
};

TEST_F(PausedNode, TakesARequestWhenItGoesOn) {
  EXPECT_TRUE(replies.contains(read()));
  world.set_paused(kOnlyNode, true);
  const RequestKey waiting = read();
  EXPECT_FALSE(replies.contains(waiting));
  // However long that takes: the node counts from when it has the request.
  world.set_now(world.now() + milliseconds(500));
  world.check_overdue(milliseconds(20));
  EXPECT_TRUE(world.violations().empty());
  world.set_paused(kOnlyNode, false);
  EXPECT_TRUE(replies.contains(waiting));
  EXPECT_EQ(world.open_requests(), 0u);
}

TEST_F(PausedNode, LosesWhatWaitedForItWhenItDies) {
  world.set_paused(kOnlyNode, true);
  const RequestKey waiting = read();
  world.kill(kOnlyNode, nullptr);
  world.restart(kOnlyNode);
  world.set_paused(kOnlyNode, false);
  EXPECT_FALSE(replies.contains(waiting));
  EXPECT_EQ(world.open_requests(), 0u);
}

}  // namespace
}  // namespace paxledger::sim
