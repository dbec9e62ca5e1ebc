// What is said of a failure, and of who was asked.
#include "client/transport/dispatcher.hpp"

#include <gtest/gtest.h>

#include <map>

#include "unit/client/dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

TEST_F(DispatcherTest, AWriteWhoseSessionCouldNotBeOpenedSaysWhoAnsweredWhat) {
  dispatcher_->disconnected(2, now_);
  const auto call = put("a", milliseconds(1000));
  reply(0, sent(0)[0].id, ErrorCode::no_quorum, "hears nobody");
  for (int round = 0; round < 200 && !call->end; ++round) {
    for (std::size_t endpoint = 0; endpoint < 3; ++endpoint)
      (void)sent(endpoint);  // and nobody answers any more
    pass(milliseconds(10));
  }
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::no_quorum);
  EXPECT_EQ(call->end->message,
            "no quorum: hears nobody (tcp://a:1); no answer from tcp://b:1; cannot connect to "
            "tcp://c:1; nothing was written");
  EXPECT_FALSE(call->outcome_unknown);
  EXPECT_EQ(call->end->leader, NodeId(2)) << "as the last answer named it";
}

// No node said that there is no quorum, and nobody knows the user's command.
TEST_F(DispatcherTest, AWriteWhoseTimeWasUpWhileItsSessionWasOpenedTimedOutWithoutEffect) {
  const auto call = put("a", milliseconds(300));
  reply(0, sent(0)[0].id, ErrorCode::timeout, "the command was sent to the log");
  pass(milliseconds(310));
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::timeout);
  EXPECT_EQ(call->end->message,
            "timed out while a session was opened; no result in time (tcp://a:1); nothing was "
            "written");
  EXPECT_FALSE(call->outcome_unknown);

  start({"tcp://a:1", "tcp://b:1"});
  const auto silent = put("a", milliseconds(300));
  (void)sent(0);
  pass(milliseconds(310));
  ASSERT_TRUE(silent->end);
  EXPECT_EQ(silent->end->code, ErrorCode::timeout);
  EXPECT_EQ(silent->end->message,
            "timed out while a session was opened; no answer from tcp://a:1; nothing was written");
  EXPECT_FALSE(silent->outcome_unknown);
}

TEST_F(DispatcherTest, ADeadlineThatIsTooShortToAskAnybodyIsATimeout) {
  dispatcher_->disconnected(2, now_);
  const auto write = put("a", milliseconds(10));
  const auto read = submit(wire::GetRequest{}, milliseconds(10), std::nullopt);
  pass(milliseconds(20));
  ASSERT_TRUE(write->end && read->end);
  EXPECT_EQ(write->end->code, ErrorCode::timeout);
  EXPECT_TRUE(write->end->message.starts_with("timed out while a session was opened; "));
  EXPECT_TRUE(write->end->message.ends_with("; nothing was written")) << write->end->message;
  EXPECT_FALSE(write->outcome_unknown);
  EXPECT_EQ(read->end->code, ErrorCode::timeout);
}

// The opening gives up a moment before the write that waits for it does, and a second one begins.
TEST_F(DispatcherTest, AnAnswerToAnEarlierOpeningOfTheSessionIsNotForgotten) {
  start({"tcp://a:1"});
  const auto call = put("a", milliseconds(6000));
  reply(0, sent(0)[0].id, ErrorCode::no_quorum);
  for (int round = 0; round < 700 && !call->end; ++round) {
    (void)sent(0);
    pass(milliseconds(10));
  }
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::no_quorum);
  EXPECT_EQ(call->end->message, "no quorum (tcp://a:1); nothing was written");
}

// Nodes answer when the time that they are given is up, which is before the call gives up.
TEST_F(DispatcherTest, AWriteWithoutASessionHearsThatThereIsNoQuorum) {
  for (const int deadline : {500, 1000, 2000}) {
    start({"tcp://a:1"});
    const auto call = put("a", milliseconds(deadline));
    std::map<Clock::time_point, std::uint64_t> due;
    while (!call->end) {
      for (const auto& request : packet(0)) {
        const auto& open = std::get<wire::ExecuteRequest>(request);
        due.emplace(now_ + milliseconds(open.budget_ms), open.id);
      }
      for (; !due.empty() && due.begin()->first <= now_; due.erase(due.begin())) {
        reply(0, due.begin()->second, ErrorCode::no_quorum);
      }
      pass(milliseconds(10));
    }
    EXPECT_EQ(call->end->code, ErrorCode::no_quorum) << deadline;
  }
}

TEST_F(DispatcherTest, AnUnknownOutcomeIsExplainedByTheNodesThatDidNotAnswer) {
  const auto call = put("a", milliseconds(1000));
  open_session();
  (void)sent(0);
  refuse(*call, {1}, milliseconds(2000));
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::timeout);
  EXPECT_EQ(call->end->message,
            "timeout, outcome unknown: no quorum (tcp://b:1); no answer from tcp://a:1, "
            "tcp://c:1; it may or may not have been written");
  EXPECT_TRUE(call->outcome_unknown);
}

TEST_F(DispatcherTest, AReadSaysThatNothingWasRead) {
  const auto refused = get("a", 1);
  for (int round = 0; round < 600 && !refused->end; ++round) {
    for (const auto id : ids(1)) reply(1, id, ErrorCode::no_quorum, "no majority");
    pass(milliseconds(10));
  }
  ASSERT_TRUE(refused->end);
  EXPECT_EQ(refused->end->code, ErrorCode::no_quorum);
  EXPECT_EQ(refused->end->message, "no quorum: no majority (tcp://b:1); nothing was read");

  const auto silent = get("a", 2);
  (void)ids(2);
  pass(milliseconds(5010));
  ASSERT_TRUE(silent->end);
  EXPECT_EQ(silent->end->code, ErrorCode::timeout);
  EXPECT_EQ(silent->end->message, "no answer from tcp://c:1; nothing was read");
  EXPECT_FALSE(silent->outcome_unknown);
}

TEST_F(DispatcherTest, ANodeOfAnotherClusterIsPassedOver) {
  const auto call = get("a");
  dispatcher_->found_other_cluster(0, ids(0)[0], "a is of another cluster", now_);
  EXPECT_FALSE(call->end);
  reply(1, ids(1)[0], ErrorCode::ok);
  EXPECT_EQ(call->end->code, ErrorCode::ok);
  const auto next = get("a");
  EXPECT_FALSE(dispatcher_->has_queued(0)) << "it is not asked again";
  reply(1, ids(1)[0], ErrorCode::ok);
}

TEST_F(DispatcherTest, EndsAtOnceWhereOnlyNodesOfAnotherClusterAnswer) {
  dispatcher_->disconnected(1, now_);
  dispatcher_->disconnected(2, now_);
  const auto write = put("a");
  dispatcher_->found_other_cluster(0, sent(0)[0].id, "a is of another cluster", now_);
  ASSERT_TRUE(write->end);
  EXPECT_EQ(write->end->code, ErrorCode::bad_request);
  EXPECT_EQ(write->end->message, "a is of another cluster; nothing was written");
  const auto read = get("a");
  ASSERT_TRUE(read->end);
  EXPECT_EQ(read->end->message, "a is of another cluster; nothing was read");
  // The next node at that address is asked again.
  dispatcher_->disconnected(0, now_);
  dispatcher_->connected(0, now_);
  const auto again = get("a");
  reply(0, ids(0)[0], ErrorCode::ok);
  EXPECT_EQ(again->end->code, ErrorCode::ok);
}

TEST_F(DispatcherTest, ANodeOfAnotherClusterDoesNotMakeAnUnknownOutcomeKnown) {
  const auto call = put("a", milliseconds(1000));
  open_session();
  (void)sent(0);
  dispatcher_->disconnected(0, now_);
  dispatcher_->disconnected(2, now_);
  dispatcher_->found_other_cluster(1, sent(1)[0].id, "b is of another cluster", now_);
  EXPECT_FALSE(call->end);
  pass(milliseconds(1010));
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::timeout);
  EXPECT_TRUE(call->outcome_unknown);
}

TEST_F(DispatcherTest, ANodeThatLacksANewCommandStillGetsViews) {
  start({"tcp://a:1"});
  const auto call = submit(Write(kv::Increment{"n"}), milliseconds(5000), std::nullopt);
  open_session();
  reply(0, ids(0).at(0), ErrorCode::bad_request, "command: unknown kind 20");
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->message,
            "this request needs a newer release; upgrade the node at tcp://a:1; nothing was "
            "written");
  EXPECT_FALSE(submit(wire::ViewRequest{}, milliseconds(5000), std::nullopt)->end);
}

TEST_F(DispatcherTest, AReadThatNoConnectedNodeCanAnswerDialsThoseThatWereDown) {
  using Kind = net::DialEvent::Kind;
  dispatcher_->dialled(1, {Kind::timed_out}, now_);
  dispatcher_->dialled(2, {Kind::refused}, now_);
  const auto pruned = submit(wire::LeasesRequest{}, milliseconds(5000), std::nullopt);
  reply(0, ids(0).at(0), ErrorCode::pruned, "gone");
  ASSERT_FALSE(pruned->end);
  EXPECT_TRUE(dispatcher_->take_dial_wish(2));
  dispatcher_->dialled(2, {Kind::refused}, now_);
  ASSERT_TRUE(pruned->end) << "it waits for one try, and not for a silent machine";
  EXPECT_EQ(pruned->end->code, ErrorCode::pruned);

  const auto too_new = submit(wire::LeasesRequest{}, milliseconds(5000), std::nullopt);
  reply(0, ids(0).at(0), ErrorCode::bad_request, "expected a known kind of request");
  dispatcher_->connected(2, now_);
  EXPECT_FALSE(too_new->end);
  EXPECT_EQ(ids(2).size(), 1U);
}

TEST_F(DispatcherTest, SuchAReadAlsoDialsAMachineThatWasSilentLongAgo) {
  start({"tcp://a:1", "tcp://b:1"});
  dispatcher_->dialled(1, {.kind = net::DialEvent::Kind::timed_out, .began = now_}, now_);
  pass(milliseconds(6000));
  const auto read = submit(wire::LeasesRequest{}, milliseconds(5000), std::nullopt);
  reply(0, ids(0).at(0), ErrorCode::pruned, "gone");
  ASSERT_FALSE(read->end);
  EXPECT_TRUE(dispatcher_->take_dial_wish(1));
  pass(milliseconds(600));
  EXPECT_EQ(read->end.value().code, ErrorCode::pruned);
}

}  // namespace
}  // namespace paxledger::client
