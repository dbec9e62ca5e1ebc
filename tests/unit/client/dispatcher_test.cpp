#include "client/transport/dispatcher.hpp"

#include <gtest/gtest.h>

#include "unit/client/dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

TEST_F(DispatcherTest, OpensASessionBeforeTheFirstWriteAndNumbersFromOne) {
  const auto a = put("a");
  const auto b = put("b");
  open_session();
  const auto writes = sent(0);
  ASSERT_EQ(writes.size(), 2u) << "requests that wait together travel together";
  EXPECT_EQ(writes[0].command.key, "a");
  EXPECT_EQ(writes[0].command.session, session_);
  EXPECT_EQ(writes[0].command.sequence, Sequence(1));
  EXPECT_EQ(writes[1].command.sequence, Sequence(2));
  reply(0, writes[1].id, ErrorCode::ok);
  EXPECT_TRUE(b->end);
  EXPECT_FALSE(a->end);
  const auto c = put("c");
  EXPECT_EQ(sent(0)[0].command.acknowledged, Sequence(0)) << "the result of 1 was not seen";
  reply(0, writes[0].id, ErrorCode::ok);
  const auto d = put("d");
  EXPECT_EQ(sent(0)[0].command.acknowledged, Sequence(2));
}

TEST_F(DispatcherTest, ReadsNeedNoSession) {
  const auto read = get("a");
  const auto asked = ids(0);
  ASSERT_EQ(asked.size(), 1u);
  reply(0, asked[0], ErrorCode::not_found);
  EXPECT_EQ(read->end->code, ErrorCode::not_found);
}

TEST_F(DispatcherTest, RetriesAtTheNextNodeWithTheSameBytes) {
  const auto call = put("a");
  open_session();
  const auto first = sent(0);
  pass(milliseconds(600));
  const auto second = sent(1);
  ASSERT_EQ(second.size(), 1u) << "a node that is silent is passed over";
  EXPECT_EQ(second[0].bytes, first[0].bytes);
  reply(1, second[0].id, ErrorCode::ok);
  EXPECT_EQ(call->end->code, ErrorCode::ok);
}

TEST_F(DispatcherTest, MakesNoFurtherAttemptOfACancelledRead) {
  const auto call = get("a");
  ASSERT_EQ(ids(0).size(), 1u);
  stop_.request_stop();
  pass(milliseconds(100));
  EXPECT_FALSE(call->end) << "it counts as long as a node works on it";
  pass(milliseconds(500));
  EXPECT_TRUE(ids(1).empty());
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::timeout);
}

TEST_F(DispatcherTest, StillRetriesACancelledWrite) {
  const auto call = put("a");
  open_session();
  ASSERT_EQ(sent(0).size(), 1u);
  stop_.request_stop();
  pass(milliseconds(600));
  EXPECT_EQ(sent(1).size(), 1u);
  EXPECT_FALSE(call->end);
}

TEST_F(DispatcherTest, AQuestionToOneNodeWaitsWhileItsHandshakeMakesProgress) {
  const net::DialEvent progress{.kind = net::DialEvent::Kind::accepted, .is_progress = true};
  const auto to_distant = submit(wire::AdminRequest(), milliseconds(1000), 0);
  const auto to_paused = submit(wire::AdminRequest(), milliseconds(1000), 1);
  const auto read = get("a", 0, milliseconds(1000));
  pass(milliseconds(750));
  dispatcher_->dialled(0, progress, now_);
  pass(milliseconds(750));
  EXPECT_FALSE(to_distant->end);
  EXPECT_TRUE(to_paused->end);
  EXPECT_TRUE(read->end) << "the deadline of a read is the user's";

  for (int step = 0; step < 10; ++step) {
    dispatcher_->dialled(0, progress, now_);
    pass(milliseconds(500));
  }
  EXPECT_TRUE(to_distant->end) << "the wait is bounded";
}

TEST_F(DispatcherTest, AShortDeadlineLeavesTimeToAskEveryNode) {
  const auto call = get("a", std::nullopt, milliseconds(200));
  EXPECT_EQ(ids(0).size(), 1u);
  pass(milliseconds(70));
  EXPECT_EQ(ids(1).size(), 1u);
  pass(milliseconds(70));
  const auto last = ids(2);
  ASSERT_EQ(last.size(), 1u);
  reply(2, last[0], ErrorCode::ok);
  EXPECT_EQ(call->end->code, ErrorCode::ok);
}

TEST_F(DispatcherTest, TakesALateResultOfTheNodeThatWasPassedOver) {
  const auto call = put("a");
  open_session();
  const auto first = sent(0);
  pass(milliseconds(600));
  (void)sent(1);
  reply(0, first[0].id, ErrorCode::ok);
  EXPECT_EQ(call->end->code, ErrorCode::ok);
}

TEST_F(DispatcherTest, AsksTheNodesInTheGivenOrder) {
  const Options options{.endpoints = {"tcp://a:1", "tcp://b:1", "tcp://c:1"}, .order = {2, 1, 0}};
  dispatcher_.emplace(options, "", Seed{1});
  get("k");
  for (const std::size_t endpoint : options.order) {
    const auto asked = ids(endpoint);
    ASSERT_EQ(asked.size(), 1U);
    reply(endpoint, asked[0], ErrorCode::no_quorum);
  }
}

// 64 writes of 64 KiB: 4 MiB.
TEST_F(DispatcherTest, DoesNotSendEverythingTwiceToAClusterThatIsSlow) {
  for (const std::size_t endpoint : {0, 1}) dispatcher_->connected(endpoint, now_);
  for (int i = 0; i < 64; ++i) (void)put("large", milliseconds(5000), std::size_t{64} << 10);
  open_session();
  const auto first = all_ids(0);
  ASSERT_EQ(first.size(), 64u);
  pass(milliseconds(510));
  const auto copies = all_ids(1);
  EXPECT_EQ(copies.size(), 16u) << "one packet's bytes";
  pass(milliseconds(400));
  const auto probe = packet(1);
  EXPECT_TRUE(probe.size() == 1 && std::holds_alternative<wire::GetRequest>(probe[0]));
  EXPECT_FALSE(dispatcher_->has_queued(1));
  reply(0, first[0], ErrorCode::ok);
  reply(1, copies[1], ErrorCode::ok);
  pass(milliseconds(20));
  EXPECT_FALSE(dispatcher_->has_queued(1)) << "the first node answers";
}

TEST_F(DispatcherTest, MovesEverythingOnceAnotherNodeAnswersInPlaceOfASilentOne) {
  for (const std::size_t endpoint : {0, 1}) dispatcher_->connected(endpoint, now_);
  for (int i = 0; i < 64; ++i) (void)put("large", milliseconds(5000), std::size_t{64} << 10);
  open_session();
  (void)all_ids(0);
  pass(milliseconds(510));
  const auto copies = all_ids(1);
  pass(milliseconds(10));
  reply(1, copies[0], ErrorCode::ok);
  pass(milliseconds(10));
  EXPECT_EQ(all_ids(1).size(), 48u);
}

TEST_F(DispatcherTest, WaitsForALargeWriteWhileItsNodeAnswersProbes) {
  for (const std::size_t endpoint : {0, 1}) dispatcher_->connected(endpoint, now_);
  const auto call = put("large", milliseconds(10'000), kv::kValueBytesMax);
  open_session();
  ASSERT_EQ(ids(0).size(), 1u);
  for (int i = 0; i < 20; ++i) {
    pass(milliseconds(200));
    const auto probe = std::get<wire::GetRequest>(packet(0).at(0));
    EXPECT_EQ(probe.key.view(), std::string("large\0", 6));
    reply(0, probe.id, ErrorCode::not_found);
  }
  EXPECT_FALSE(dispatcher_->has_queued(1));
  pass(milliseconds(2100));
  EXPECT_EQ(ids(1).size(), 1u) << "the node has fallen silent";
  EXPECT_FALSE(call->end);
}

TEST_F(DispatcherTest, WaitsWhileALargePacketMovesButNotForAKernelThatOnlyAcknowledges) {
  for (const std::size_t endpoint : {0, 1}) dispatcher_->connected(endpoint, now_);
  (void)get("large");
  (void)ids(0);
  net::TcpState tcp;
  const auto moves = [&](std::uint64_t& counter) {
    for (int i = 0; i < 10; ++i) {
      counter += 60'000;
      dispatcher_->measured(0, tcp, now_);
      pass(milliseconds(100));
    }
    return !dispatcher_->has_queued(1);
  };
  EXPECT_TRUE(moves(tcp.bytes_received));
  tcp.unacknowledged_bytes = 500'000;
  EXPECT_TRUE(moves(tcp.bytes_acknowledged));
  tcp.unacknowledged_bytes = 0;
  EXPECT_FALSE(moves(tcp.bytes_acknowledged));
}

TEST_F(DispatcherTest, TheLimitOfTheDataRefusesOneCopyOnly) {
  const auto only = put("a");
  open_session();
  reply(0, ids(0).at(0), ErrorCode::too_large, "the data has reached its limit");
  EXPECT_EQ(only->end->code, ErrorCode::too_large);
  EXPECT_TRUE(only->end->message.starts_with("the data has reached its limit"));
  const auto copied = put("b");
  (void)ids(0);
  pass(milliseconds(510));
  reply(1, ids(1).at(0), ErrorCode::too_large);
  EXPECT_TRUE(copied->outcome_unknown);
}

TEST_F(DispatcherTest, SaysWhyANameLeadsNowhere) {
  dispatcher_->dialled(0, {net::DialEvent::Kind::unresolved, "cannot resolve a: unknown"}, now_);
  dispatcher_->dialled(1, {net::DialEvent::Kind::resolving}, now_);
  dispatcher_->dialled(2, {net::DialEvent::Kind::timed_out}, now_);
  const auto call = get("a");
  pass(milliseconds(5000));
  EXPECT_EQ(call->end->message,
            "cannot resolve the name of tcp://b:1 in time; cannot connect to tcp://a:1 (cannot "
            "resolve a: unknown); cannot connect to tcp://c:1 (timed out); nothing was read");
}

TEST_F(DispatcherTest, HasNoMoreThanSoManyBytesUnderWay) {
  for (int i = 0; i < 100; ++i) (void)put("large", milliseconds(5000), std::size_t{64} << 10);
  open_session();
  const auto asked = all_ids(0);
  EXPECT_EQ(asked.size(), kLinkBytesMax >> 16);
  reply(0, asked[0], ErrorCode::ok);
  EXPECT_EQ(ids(0).size(), 1u);
}

TEST_F(DispatcherTest, AsksElsewhereAtOnceWhenAConnectionBreaks) {
  const auto call = put("a");
  open_session();
  const auto first = sent(0);
  dispatcher_->disconnected(0, now_);
  const auto second = sent(1);
  ASSERT_EQ(second.size(), 1u);
  EXPECT_EQ(second[0].bytes, first[0].bytes);
  const auto later = put("b");
  EXPECT_EQ(sent(1).size(), 1u) << "later calls do not try the broken connection first";
}

TEST_F(DispatcherTest, ARefusalWithoutEffectIsTriedElsewhere) {
  const auto call = put("a");
  open_session();
  reply(0, sent(0)[0].id, ErrorCode::no_quorum);
  const auto second = sent(1);
  ASSERT_EQ(second.size(), 1u);
  reply(1, second[0].id, ErrorCode::ok);
  EXPECT_EQ(call->end->code, ErrorCode::ok);
}

TEST_F(DispatcherTest, SaysNoQuorumWhereEveryAttemptWasRefused) {
  const auto call = put("a", milliseconds(1000));
  open_session();
  refuse(*call, {0, 1, 2}, milliseconds(2000));
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::no_quorum);
}

TEST_F(DispatcherTest, SaysThatTheOutcomeIsUnknownIfOneAttemptWasNotAnswered) {
  const auto call = put("a", milliseconds(1000));
  open_session();
  (void)sent(0);
  pass(milliseconds(600));
  refuse(*call, {1, 2}, milliseconds(1000));
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::timeout);
}

TEST_F(DispatcherTest, AWriteThatWasNeverSentHadNoEffect) {
  for (std::size_t endpoint = 0; endpoint < 3; ++endpoint)
    dispatcher_->disconnected(endpoint, now_);
  const auto call = put("a", milliseconds(300));
  pass(milliseconds(290));
  EXPECT_FALSE(call->end) << "it waits for a node to come up";
  pass(milliseconds(20));
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::no_quorum);
}

TEST_F(DispatcherTest, AsksAsSoonAsANodeComesUp) {
  for (std::size_t endpoint = 0; endpoint < 3; ++endpoint)
    dispatcher_->disconnected(endpoint, now_);
  const auto call = get("a");
  EXPECT_FALSE(dispatcher_->has_queued(2));
  dispatcher_->connected(2, now_);
  dispatcher_->tick(now_);
  EXPECT_EQ(ids(2).size(), 1u);
}

TEST_F(DispatcherTest, ATimeoutOfTheNodeIsTriedAgainWithTheSameBytes) {
  const auto call = put("a");
  open_session();
  const auto first = sent(0);
  reply(0, first[0].id, ErrorCode::timeout);
  pass(milliseconds(100));
  const auto second = sent(1);
  ASSERT_EQ(second.size(), 1u);
  EXPECT_EQ(second[0].bytes, first[0].bytes);
  reply(1, second[0].id, ErrorCode::ok);
  EXPECT_EQ(call->end->code, ErrorCode::ok);
}

TEST_F(DispatcherTest, DoesNotSendAWriteAgainInANewSession) {
  const auto call = put("a");
  open_session();
  reply(0, sent(0)[0].id, ErrorCode::session_expired);
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::timeout);
  EXPECT_NE(call->end->message.find("outcome unknown"), std::string::npos);

  const auto next = put("b");
  open_session();
  const auto writes = sent(0);
  ASSERT_EQ(writes.size(), 1u);
  EXPECT_EQ(writes[0].command.session, session_);
  EXPECT_EQ(writes[0].command.sequence, Sequence(1));
}

TEST_F(DispatcherTest, RepeatsAReadThroughTheLogInANewSession) {
  const auto call = submit(Write(kv::Read{"a"}), milliseconds(5000), std::nullopt);
  open_session();
  reply(0, sent(0)[0].id, ErrorCode::session_expired);
  open_session();
  const auto again = sent(0);
  ASSERT_EQ(again.size(), 1u);
  EXPECT_EQ(again[0].command.key, "a");
  EXPECT_EQ(again[0].command.session, session_);
}

// Else the first write after a pause would have an unknown outcome.
TEST_F(DispatcherTest, OpensANewSessionWhenTheOldOneMayHaveExpired) {
  const auto first = put("a");
  open_session();
  reply(0, sent(0)[0].id, ErrorCode::ok);
  now_ += Options().session_ttl / 2;
  const auto second = put("b");
  ASSERT_EQ(sent(0).size(), 1u) << "half of its time to live has passed, no more";

  now_ += milliseconds(1);
  const auto third = put("c");
  EXPECT_TRUE(sent(0).empty()) << "a write is under way in the old session";
  pass(milliseconds(5000));
  EXPECT_TRUE(second->end);
  const auto last = put("d");
  const SessionId old = session_;
  open_session();
  EXPECT_NE(session_, old);
  EXPECT_EQ(sent(0).size(), 1u);
}

TEST_F(DispatcherTest, AFixedEndpointIsAskedAndNoOther) {
  const auto call = get("a", 1);
  EXPECT_EQ(ids(1).size(), 1u);
  pass(milliseconds(2000));
  EXPECT_FALSE(dispatcher_->has_queued(0));
  EXPECT_FALSE(dispatcher_->has_queued(2));
  dispatcher_->disconnected(1, now_);
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::timeout);
  const auto other = get("a", 1);
  EXPECT_TRUE(dispatcher_->take_dial_wish(1));
  dispatcher_->dialled(1, {net::DialEvent::Kind::refused, {}, now_ - milliseconds(1)}, now_);
  ASSERT_FALSE(other->end) << "the node may have started since that try began";
  EXPECT_TRUE(dispatcher_->take_dial_wish(1));
  dispatcher_->dialled(1, {net::DialEvent::Kind::refused, {}, now_}, now_);
  ASSERT_TRUE(other->end) << "it does not wait for its deadline";
  EXPECT_EQ(other->end->code, ErrorCode::io);
}

TEST_F(DispatcherTest, ACallReachesANodeThatIsBack) {
  for (const std::size_t endpoint : {0U, 1U, 2U})
    dispatcher_->dialled(endpoint, {net::DialEvent::Kind::refused}, now_);
  get("named", 1);
  EXPECT_FALSE(dispatcher_->take_dial_wish(2));
  get("any");
  EXPECT_TRUE(dispatcher_->take_dial_wish(2));
  dispatcher_->connected(1, now_);
  pass(milliseconds(10));
  EXPECT_EQ(ids(1).size(), 2U);
}

TEST_F(DispatcherTest, TellsANodeThatIsSilentFromAPlaceWhereNobodyListens) {
  using Kind = net::DialEvent::Kind;
  const auto refused = get("a", 0);
  const auto slow = get("a", 1);
  dispatcher_->dialled(0, {Kind::refused}, now_);
  EXPECT_EQ(refused->end->message, "cannot connect to tcp://a:1; nothing was read");
  // Somebody takes the connection and never greets, as a paused process does.
  dispatcher_->dialled(1, {Kind::accepted}, now_);
  dispatcher_->dialled(1, {Kind::handshake_slow}, now_);
  EXPECT_EQ(slow->end->message,
            "no answer from tcp://b:1 (the handshake is too slow: a paused node, or a slow link); "
            "nothing was read");
  const auto call = get("a", 2);
  pass(milliseconds(5000));
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::io);
  EXPECT_EQ(call->end->message, "no answer from tcp://c:1; nothing was read");
}

TEST_F(DispatcherTest, AWriteThatIsRefusedForGoodEnds) {
  const auto call = put("a");
  open_session();
  reply(0, sent(0)[0].id, ErrorCode::unauthorized);
  EXPECT_EQ(call->end->code, ErrorCode::unauthorized);
}

TEST_F(DispatcherTest, IfNoSessionCanBeOpenedTheWaitingWritesLearnWhy) {
  const auto call = put("a");
  reply(0, sent(0)[0].id, ErrorCode::unauthorized);
  ASSERT_TRUE(call->end);
  EXPECT_EQ(call->end->code, ErrorCode::unauthorized);
}

TEST_F(DispatcherTest, SendsNothingThatHasNoTimeLeft) {
  const auto write = put("a", milliseconds(0));
  const auto read = submit(wire::GetRequest{}, milliseconds(0), 0);
  for (const auto& call : {write, read}) {
    ASSERT_TRUE(call->end);
    EXPECT_EQ(call->end->code, ErrorCode::timeout);
    EXPECT_FALSE(call->outcome_unknown);
  }
  EXPECT_EQ(write->end->message, "the time was up before it was sent; nothing was written");
  EXPECT_TRUE(dispatcher_->idle());
  EXPECT_FALSE(dispatcher_->has_queued(0)) << "not even a session is opened";
}

TEST_F(DispatcherTest, ClosingTellsWhatIsUnknownFromWhatDidNotHappen) {
  const auto written = put("a");
  open_session();
  const auto write = sent(0);
  const auto waiting = put("b");
  const auto read = get("c");
  dispatcher_->close(now_);
  EXPECT_EQ(written->end->code, ErrorCode::timeout);
  EXPECT_EQ(waiting->end->code, ErrorCode::shutting_down);
  EXPECT_EQ(read->end->code, ErrorCode::shutting_down);
  EXPECT_FALSE(dispatcher_->idle()) << "the session is being closed";
  const auto last = sent(0);
  ASSERT_EQ(last.size(), 1u);
  EXPECT_EQ(last[0].command.kind, kv::CommandKind::close_session);
  reply(0, last[0].id, ErrorCode::ok);
  EXPECT_TRUE(dispatcher_->idle());
}

TEST_F(DispatcherTest, ClosingDoesNotWaitForeverForTheEndOfTheSession) {
  const auto call = put("a");
  open_session();
  dispatcher_->close(now_);
  (void)sent(0);
  pass(milliseconds(300));
  EXPECT_TRUE(dispatcher_->idle());
}

TEST_F(DispatcherTest, SendsInFurtherPacketsWhatDoesNotFitIntoOne) {
  for (int i = 0; i < 2000; ++i) (void)get("key" + std::to_string(i));
  const std::size_t first = ids(0).size();
  EXPECT_EQ(first, wire::kClientPacketItemsMax);
  EXPECT_EQ(all_ids(0).size(), 2000 - first);
}

TEST_F(DispatcherTest, RepeatsARequestLessAndLessOftenWhileNobodyAnswers) {
  const auto call = get("a", std::nullopt, milliseconds(60'000));
  std::vector<std::size_t> counts;
  for (const int seconds : {2, 3, 6, 12, 24}) {
    std::size_t sent = 0;
    for (int i = 0; i < seconds * 100; ++i) {
      for (std::size_t endpoint = 0; endpoint < 3; ++endpoint) sent += ids(endpoint).size();
      pass(milliseconds(10));
    }
    counts.push_back(sent);
  }
  EXPECT_EQ(counts, (std::vector<std::size_t>{4, 3, 3, 3, 3}));
}

}  // namespace
}  // namespace paxledger::client
