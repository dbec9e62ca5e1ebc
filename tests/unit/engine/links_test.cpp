#include "core/engine/consensus/links.hpp"

#include <gtest/gtest.h>

#include "unit/engine/engine_fixture.hpp"

namespace paxledger::engine {
namespace {

class LinksTest : public testing::Test {
 protected:
  static constexpr NodeId kPeer{2};

  bool sends_piece(std::uint64_t offset, std::int64_t ms) {
    links_.on_busy({.peer = kPeer, .sending = true}, at(ms));
    return links_.admit(kPeer, paxos::SnapshotPiece{Height(9), offset, {}, false}, at(ms));
  }

  Links links_{Timing()};
};

TEST_F(LinksTest, RepeatsNoAnswerThatMayBeOnItsWay) {
  EXPECT_TRUE(sends_piece(0, 1000));
  EXPECT_FALSE(sends_piece(0, 1300));
  EXPECT_TRUE(sends_piece(500, 1301)) << "the next piece is no repetition";
  EXPECT_TRUE(links_.admit(kPeer, paxos::SnapshotPiece{Height(9), 500, {}, false}, at(1500)))
      << "the link is idle, so the piece was lost";
}

TEST_F(LinksTest, OtherDataDoesNotDelayARepetitionForEver) {
  EXPECT_TRUE(sends_piece(0, 1000));
  EXPECT_FALSE(sends_piece(0, 60'999));
  EXPECT_TRUE(sends_piece(0, 61'000));
  links_.on_busy({.peer = kPeer, .receiving = true}, at(61'000));
  EXPECT_TRUE(links_.may_bring_answer(kPeer, at(1001), at(61'000)));
  EXPECT_FALSE(links_.may_bring_answer(kPeer, at(1000), at(61'000)));
}

}  // namespace
}  // namespace paxledger::engine
