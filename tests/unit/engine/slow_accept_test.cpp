// A follower whose next Accept is large, and crosses a slow link while the others go on.
#include "core/engine/writes/batch.hpp"
#include "unit/engine/replica_fixture.hpp"

namespace paxledger::engine {
namespace {

class SlowAcceptTest : public ReplicaTest {
 protected:
  static constexpr NodeId kLeader{2};
  static constexpr paxos::Ballot kBallot{Epoch(1), Round(1), kLeader};
  static constexpr std::uint64_t kFarAhead = 10'000;

  // Within a second, in which the leader reports many chosen slots.
  bool fetches(bool is_link_busy) {
    bool has_asked = false;
    for (int beat = 0; beat < 20; ++beat) {
      now_ = now_ + timing_.heartbeat_interval;
      step(LinkBusy{.peer = kLeader, .receiving = is_link_busy});
      step(Received{kLeader, paxos::Heartbeat{.promised = kBallot,
                                              .leading = true,
                                              .hears_leader = true,
                                              .leader = kLeader,
                                              .head = {Height(kFarAhead), {}}}});
      for (const paxos::Envelope& sent : step(TimerFired{Timestamp(1)}).send_now) {
        has_asked |= std::holds_alternative<paxos::FetchBlocks>(sent.message);
      }
    }
    return has_asked;
  }
};

TEST_F(SlowAcceptTest, WaitsForItHoweverFarTheOthersAreAhead) {
  EXPECT_FALSE(fetches(true));
  EXPECT_TRUE(fetches(false)) << "nothing is on its way, so the Accept was lost";
}

TEST_F(SlowAcceptTest, FetchesOnceALaterAcceptHasComeThatItCannotHold) {
  ASSERT_FALSE(fetches(true));
  const SharedBytes batch = encode_batch({Timestamp(1)}, 0, {});
  step(Received{kLeader, paxos::Accept{kBallot, Slot(kFarAhead + 1), batch, Slot(kFarAhead)}});
  EXPECT_TRUE(fetches(true));
}

}  // namespace
}  // namespace paxledger::engine
