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

TEST_F(LinksTest, RepeatsALostAnswerThoughLaterDataKeepsTheLinkBusy) {
  const paxos::SnapshotPiece piece{Height(9), 0, {}, false};
  EXPECT_TRUE(links_.admit(kPeer, piece, at(1000)));
  std::int64_t ms = 1000;
  do {
    ms += 50;
    links_.on_busy({.peer = kPeer, .sending = true, .backlog_age = std::chrono::seconds(1)},
                   at(ms));
  } while (!links_.admit(kPeer, piece, at(ms)));
  // The piece would have arrived after one second, and its receiver gets time to ask for the next.
  EXPECT_GE(ms, 2150);
  EXPECT_LE(ms, 2350);
}

TEST_F(LinksTest, AStuckLinkCarriesNothingAndGetsNoCopies) {
  EXPECT_TRUE(sends_piece(0, 1000));
  EXPECT_TRUE(links_.carries(kPeer, at(1000), at(1000)));
  links_.on_busy({.peer = kPeer, .stuck = true}, at(1500));
  EXPECT_FALSE(links_.carries(kPeer, at(1000), at(1500)));
  EXPECT_FALSE(links_.admit(kPeer, paxos::SnapshotPiece{Height(9), 0, {}, false}, at(1500)));
}

TEST_F(LinksTest, RepeatsAFetchIfWhatArrivesAreAccepts) {
  const auto repeats_at = [this](std::int64_t ms) {
    links_.on_busy({.peer = kPeer, .receiving = true}, at(ms));
    return links_.take_fetch_to_repeat(Height(2), at(ms)).has_value();
  };
  EXPECT_TRUE(links_.admit(kPeer, paxos::FetchBlocks{Height(3), 1000}, at(1000)));
  EXPECT_FALSE(repeats_at(2000)) << "the answer may be what arrives";
  links_.on_accept(kPeer);
  EXPECT_TRUE(repeats_at(2000));
  links_.on_accept(kPeer);
  EXPECT_FALSE(repeats_at(2500));
  links_.on_fetched(kPeer);
  EXPECT_FALSE(repeats_at(5000));
}

TEST_F(LinksTest, ARepeatedFetchAsksForOneBlockOnceTheNodeHasTheFirst) {
  const auto bytes_asked_for = [this](Height own, std::int64_t ms) {
    links_.on_busy({.peer = kPeer, .receiving = true}, at(ms));
    links_.on_accept(kPeer);
    const paxos::Envelope fetch = links_.take_fetch_to_repeat(own, at(ms)).value();
    return std::get<paxos::FetchBlocks>(fetch.message).bytes_max;
  };
  EXPECT_TRUE(links_.admit(kPeer, paxos::FetchBlocks{Height(3), 1000}, at(1000)));
  EXPECT_EQ(bytes_asked_for(Height(2), 2000), 1000U);
  EXPECT_EQ(bytes_asked_for(Height(3), 5000), 0U);
}

}  // namespace
}  // namespace paxledger::engine
