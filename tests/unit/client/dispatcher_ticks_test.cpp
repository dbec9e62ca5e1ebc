// When a dispatcher needs a tick, and when it checks the node at which its polls wait.
#include "unit/client/dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

using namespace std::chrono_literals;

class DispatcherTicks : public DispatcherTest {
 protected:
  void answer(std::uint64_t id) {
    wire::ReplyWriter writer(subject_.cluster, subject_.node);
    ASSERT_TRUE(writer.add(wire::ValueReply{.id = id}));
    dispatcher_->received(0, SharedBytes(writer.finish()), now_);
  }
  void park_a_poll() {
    dispatcher_->share_checks(checks_);
    dispatcher_->connected(0, now_);
    get("k");
    answer(ids(0).at(0));
    wire::WatchRequest poll;
    poll.wait_ms = 20'000;
    submit(poll, 25s, std::nullopt);
    ASSERT_EQ(ids(0).size(), 1U);
  }
  void pass_the_first_check() {
    park_a_poll();
    pass(1s);
    dispatcher_->replied(0, wire::ChangesReply{.id = ids(0).at(0)}, now_);
    pass(10ms);
  }
  void let_others_check(int seconds) {
    for (int second = 0; second < seconds; ++second) {
      EXPECT_FALSE(dispatcher_->has_queued(0));
      checks_.note_passed(subject_, now_);
      pass(1s);
    }
  }

  NodeChecks checks_;
  const NodeChecks::Subject subject_{"", "tcp://a:1", ClusterId(1), NodeId(1)};
};

TEST_F(DispatcherTicks, NeedsNoneForARequestThatIsAnsweredSoon) {
  pass(10ms);
  EXPECT_EQ(dispatcher_->next_tick(), kNever);
  get("k");
  EXPECT_EQ(dispatcher_->next_tick(), now_ + kTickInterval);
  const std::uint64_t id = ids(0).at(0);
  EXPECT_EQ(dispatcher_->next_tick(), now_ + 62'500us);
  pass(70ms);
  EXPECT_EQ(dispatcher_->next_tick(), now_ + kTickInterval);
  answer(id);
  EXPECT_EQ(dispatcher_->next_tick(), kNever);
}

TEST_F(DispatcherTicks, KeepsTheDeadlineOfARequestThatIsSentLate) {
  get("k", 0, 5s);
  pass(4980ms);
  ASSERT_EQ(ids(0).size(), 1U);
  EXPECT_EQ(dispatcher_->next_tick(), now_ + 20ms);
}

TEST_F(DispatcherTicks, TellsOtherClientsOnlyOfACheckThatTheNodeHasPassed) {
  park_a_poll();
  EXPECT_EQ(dispatcher_->next_tick(), now_ + 1s);
  pass(1s);
  const Clock::time_point began = now_;
  const std::uint64_t check = ids(0).at(0);
  pass(100ms);
  dispatcher_->replied(0, wire::ChangesReply{.id = check}, now_);
  EXPECT_EQ(checks_.last_passed(subject_), began);

  pass(900ms);
  reply(0, ids(0).at(0), ErrorCode::shutting_down);
  EXPECT_EQ(checks_.last_passed(subject_), began);
}

TEST_F(DispatcherTicks, ChecksTheNodeOnceTheOtherClientsHaveStopped) {
  pass_the_first_check();
  let_others_check(3);
  pass(250ms);
  EXPECT_EQ(ids(0).size(), 1U);
  pass(1600ms);
  EXPECT_EQ(ids(1).size(), 1U) << "the poll leaves the silent node";
}

TEST_F(DispatcherTicks, LeavesAStalledConnectionToANodeThatAnswersOtherClients) {
  pass_the_first_check();
  let_others_check(5);
  EXPECT_EQ(ids(0).size(), 1U);
  let_others_check(2);
  EXPECT_EQ(ids(1).size(), 1U);
}

TEST_F(DispatcherTicks, IgnoresTheChecksOfOtherUsersAndNodes) {
  pass_the_first_check();
  checks_.note_passed({"another key", "tcp://a:1", ClusterId(1), NodeId(1)}, now_);
  checks_.note_passed({"", "tcp://a:1", ClusterId(1), NodeId(2)}, now_);
  checks_.note_passed({"", "tcp://a:1", ClusterId(2), NodeId(1)}, now_);
  checks_.note_passed({"", "tcp://proxy:1", ClusterId(1), NodeId(1)}, now_);
  pass(1s);
  EXPECT_TRUE(dispatcher_->has_queued(0));
}

}  // namespace
}  // namespace paxledger::client
