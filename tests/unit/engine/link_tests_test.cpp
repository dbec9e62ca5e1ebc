#include "core/engine/consensus/link_tests.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <variant>

#include "unit/engine/engine_fixture.hpp"

namespace paxledger::engine {
namespace {

class LinkTestsTest : public testing::Test {
 protected:
  static constexpr NodeId kPeer{2};

  // Asks for a test, and returns whether a probe leaves.
  bool probes_at(std::int64_t ms) {
    tests_.begin(kPeer, 0, at(ms));
    const auto probes = tests_.take_due(links_, at(ms));
    if (!probes.empty()) last_id_ = std::get<paxos::LinkProbe>(probes.front().message).id;
    return !probes.empty();
  }
  void answer_at(std::int64_t ms) { tests_.on_ack(kPeer, {last_id_}, at(ms)); }

  Links links_{Timing()};
  LinkTests tests_{Settings()};
  std::uint64_t last_id_ = 0;
};

TEST_F(LinkTestsTest, ALinkLosesDataAfterFourProbesAndUntilOneIsAnswered) {
  for (const std::int64_t ms : {1000, 1150, 1300, 1450, 1600}) {
    EXPECT_EQ(tests_.lost_bytes(kPeer), 0U);
    EXPECT_TRUE(probes_at(ms));
  }
  EXPECT_EQ(tests_.lost_bytes(kPeer), LinkTests::kProbeBytesMin);
  EXPECT_FALSE(probes_at(2799));
  EXPECT_TRUE(probes_at(2800));
  answer_at(2801);
  EXPECT_EQ(tests_.lost_bytes(kPeer), 0U);
  EXPECT_TRUE(tests_.passes(kPeer, 0, at(2801)));
}

TEST_F(LinkTestsTest, ASlowLinkRestsLongerUnlessItLosesData) {
  EXPECT_TRUE(probes_at(1000));
  answer_at(2000);
  EXPECT_FALSE(probes_at(3000));
  tests_.doubt(kPeer);
  EXPECT_FALSE(probes_at(3199));
  EXPECT_TRUE(probes_at(3200));
}

}  // namespace
}  // namespace paxledger::engine
