// When a dispatcher needs a tick, and when it checks the node at which its polls wait.
#include "unit/client/dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

using namespace std::chrono_literals;

class DispatcherTicks : public DispatcherTest {
 protected:
  void answer(std::uint64_t id) {
    wire::ReplyWriter writer(ClusterId(1), NodeId(1));
    ASSERT_TRUE(writer.add(wire::ValueReply{.id = id}));
    dispatcher_->received(0, SharedBytes(writer.finish()), now_);
  }
  // Ticks only when the dispatcher asks for it, each time a little late, and counts the ticks.
  int ticks_in(Duration time) {
    const Clock::time_point end = now_ + time;
    int ticks = 0;
    for (; dispatcher_->next_tick() < end; ++ticks) {
      now_ = std::max(now_, dispatcher_->next_tick()) + 1us;
      dispatcher_->tick(now_);
    }
    now_ = end;
    return ticks;
  }
  void park_a_poll(milliseconds deadline = 25s) {
    dispatcher_->connected(0, now_);
    get("k");
    answer(ids(0).at(0));
    wire::WatchRequest poll;
    poll.wait_ms = 20'000;
    submit(poll, deadline, std::nullopt);
    ASSERT_EQ(ids(0).size(), 1U);
  }
};

TEST_F(DispatcherTicks, NeedsNoneForARequestThatIsAnsweredSoon) {
  pass(10ms);
  EXPECT_EQ(dispatcher_->next_tick(), kNever);
  get("k");
  const std::uint64_t id = ids(0).at(0);
  EXPECT_EQ(dispatcher_->next_tick(), now_ + 62'500us);
  pass(70ms);
  EXPECT_EQ(dispatcher_->next_tick(), now_ + 55ms);
  answer(id);
  EXPECT_EQ(dispatcher_->next_tick(), kNever);
}

TEST_F(DispatcherTicks, NeedsFewToLeaveASilentNodeInTime) {
  get("k");
  ASSERT_EQ(ids(0).size(), 1U);
  EXPECT_EQ(ticks_in(501ms), 8);
  EXPECT_EQ(ids(1).size(), 1U);
}

TEST_F(DispatcherTicks, LeavesANodeInTimeThatFallsSilentLater) {
  get("a");
  get("b");
  const std::uint64_t first = ids(0).at(0);
  ticks_in(20ms);
  answer(first);
  ticks_in(499ms);
  EXPECT_FALSE(dispatcher_->has_queued(1));
  ticks_in(2ms);
  EXPECT_EQ(ids(1).size(), 1U);
}

TEST_F(DispatcherTicks, NeedsOneToLeaveANodeThatDoesNotConnect) {
  get("k");
  EXPECT_EQ(ticks_in(501ms), 1);
  EXPECT_EQ(ids(1).size(), 1U);
}

TEST_F(DispatcherTicks, KeepsTheDeadlineOfARequestThatIsSentLate) {
  get("k", 0, 5s);
  pass(4980ms);
  ASSERT_EQ(ids(0).size(), 1U);
  EXPECT_EQ(dispatcher_->next_tick(), now_ + 20ms);
}

TEST_F(DispatcherTicks, WakesEachSecondToCheckTheNodeOfAPoll) {
  park_a_poll();
  EXPECT_EQ(dispatcher_->next_tick(), now_ + 1s);
  pass(1s);
  const std::uint64_t check = ids(0).back();
  pass(100ms);
  dispatcher_->replied(0, wire::ChangesReply{.id = check}, now_);
  EXPECT_EQ(dispatcher_->next_tick(), now_ + 900ms);
}

TEST_F(DispatcherTicks, RoundsTheTimeOfACheckDown) {
  now_ += 7ms;
  park_a_poll();
  pass(1s);
  dispatcher_->replied(0, wire::ChangesReply{.id = ids(0).back()}, now_);
  EXPECT_EQ(dispatcher_->next_tick(), now_ + 993ms);
}

TEST_F(DispatcherTicks, MovesAPollOffAStalledConnectionAfterOneCheck) {
  park_a_poll();
  pass(1s);
  EXPECT_EQ(ids(0).size(), 2U) << "the request for pulses, and the check";
  EXPECT_EQ(ticks_in(1520ms), 5);
  EXPECT_EQ(ids(1).size(), 1U);
}

TEST_F(DispatcherTicks, MovesAPollToALostNodeThatHasReturnedAfterOneCheck) {
  park_a_poll();
  for (const std::size_t endpoint : {1U, 2U}) dispatcher_->disconnected(endpoint, now_);
  pass(1s);
  ASSERT_EQ(ids(0).size(), 2U);
  EXPECT_FALSE(dispatcher_->needs_more_nodes(now_));

  ticks_in(1520ms);
  ASSERT_EQ(ids(0).size(), 1U) << "the poll has no other node";
  EXPECT_TRUE(dispatcher_->needs_more_nodes(now_));
  dispatcher_->connected(2, now_);
  ticks_in(20ms);
  EXPECT_EQ(ids(2).size(), 1U);
}

TEST_F(DispatcherTicks, LeavesAPollAtItsNodeWhenAnotherReturns) {
  park_a_poll();
  dispatcher_->disconnected(1, now_);
  dispatcher_->connected(1, now_);
  ticks_in(500ms);
  EXPECT_FALSE(dispatcher_->has_queued(1));
}

TEST_F(DispatcherTicks, NeedsNoneWhilePulsesComeAndLeavesInTimeWithout) {
  for (const milliseconds failover : {3s, 30s}) {
    const Options options{.endpoints = {"tcp://a:1", "tcp://b:1"}, .watch_failover = failover};
    dispatcher_.emplace(options, "", Seed{1});
    park_a_poll(1h);
    pass(failover - 2s);
    const auto requests = packet(0);
    const auto& wish = std::get<wire::AdminRequest>(requests.at(0));
    dispatcher_->replied(0, wire::ChangesReply{.id = wire::id_of(requests.at(1))}, now_);
    answer(wish.id);
    for (int pulse = 0; pulse < 5; ++pulse) {
      EXPECT_EQ(ticks_in(milliseconds(std::stoi(wish.argument))), 0);
      answer(wish.id);
    }
    ticks_in(failover - 1s);
    EXPECT_EQ(ids(0).size(), 2U);
    EXPECT_FALSE(dispatcher_->has_queued(1));
    ticks_in(950ms);
    EXPECT_EQ(ids(1).size(), 1U);
  }
}

TEST_F(DispatcherTicks, TakesTheEndOfALongWaitForACheck) {
  for (const auto& [waited, until_check] : {std::pair{15s, 28s}, std::pair{1s, 27s}}) {
    const Options options{.endpoints = {"tcp://a:1", "tcp://b:1"}, .watch_failover = 30s};
    dispatcher_.emplace(options, "", Seed{1});
    park_a_poll(1h);
    Request request;
    request.body = wire::WatchRequest{.wait_ms = 15'000};
    request.deadline = now_ + 1h;
    request.done = [](const Ended& /*ended*/) {};
    dispatcher_->submit(std::move(request), now_);
    const std::uint64_t poll = ids(0).at(0);
    ticks_in(waited);
    dispatcher_->replied(0, wire::ChangesReply{.id = poll}, now_);
    EXPECT_EQ(dispatcher_->next_tick(), now_ + until_check);
  }
}

TEST_F(DispatcherTicks, AsksAnOldNodeForPulsesOnlyOnce) {
  park_a_poll();
  pass(1s);
  const auto first = ids(0);
  reply(0, first.at(0), ErrorCode::bad_request);
  dispatcher_->replied(0, wire::ChangesReply{.id = first.at(1)}, now_);
  pass(1s);
  EXPECT_EQ(ids(0).size(), 1U);
}

}  // namespace
}  // namespace paxledger::client
