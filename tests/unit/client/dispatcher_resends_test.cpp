// When a request is sent again, and when the client leaves the node that did not answer it.
#include "unit/client/dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

using namespace std::chrono_literals;

class DispatcherResends : public DispatcherTest {
 protected:
  void SetUp() override {
    DispatcherTest::SetUp();
    for (const std::size_t endpoint : {0U, 1U, 2U}) dispatcher_->connected(endpoint, now_);
    put("first");
    open_session();
    answer_all(0);
  }

  void answer_all(std::size_t endpoint) {
    for (const std::uint64_t id : all_ids(endpoint)) reply(endpoint, id, ErrorCode::ok);
  }
  // Node 0 loses what is queued for it, and answers each later call. Returns the time until node 1
  // gets a copy.
  Duration lose_while(const std::function<void()>& call) {
    EXPECT_FALSE(all_ids(0).empty());
    const Clock::time_point lost_at = now_;
    while (!dispatcher_->has_queued(1) && now_ - lost_at < 4s) {
      call();
      answer_all(0);
      pass(10ms);
    }
    return now_ - lost_at;
  }
  bool uses_node(std::size_t endpoint) {
    get("where");
    const bool is_used = dispatcher_->has_queued(endpoint);
    answer_all(endpoint);
    return is_used;
  }
};

TEST_F(DispatcherResends, ALostRequestOfAnyKindCostsOneTimeoutWhateverFollowsIt) {
  const std::vector<Body> lost{Write(kv::Put{"k", "v"}), wire::GetRequest{.key = SharedBytes("k")},
                               wire::HistoryRequest{}, wire::LeasesRequest{}};
  const std::vector<std::function<void()>> traffic{
      [] {}, [&] { get("other"); }, [&] { put("other"); }, [&] { put("other", 5s, 100'000); }};
  for (const Body& body : lost) {
    for (const auto& call : traffic) {
      SetUp();
      submit(body, 5s, std::nullopt);
      EXPECT_EQ(lose_while(call), 510ms);
    }
  }
}

TEST_F(DispatcherResends, ALargeWriteIsNotOnItsWayOnceALaterOneIsDone) {
  put("large", 5s, kv::kValueBytesMax);
  EXPECT_EQ(lose_while([&] { put("other"); }), 510ms);
}

TEST_F(DispatcherResends, TheBytesOfLaterRepliesDoNotKeepALostReadWaiting) {
  get("lost");
  net::TcpState tcp;
  const auto waited = lose_while([&] {
    for (int part = 0; part < 2; ++part) {
      tcp.bytes_received += 60'000;
      dispatcher_->measured(0, tcp, now_);
    }
    get("large");
  });
  EXPECT_LE(waited, 520ms);
}

TEST_F(DispatcherResends, ARequestInLineWaitsWhileTheLineMovesButNotForEver) {
  for (int i = 0; i < 10; ++i) put("k");
  const auto line = ids(0);
  for (std::size_t i = 0; i < 5; ++i) {
    pass(400ms);
    EXPECT_FALSE(dispatcher_->has_queued(1));
    reply(0, line[i], ErrorCode::ok);
  }
  pass(10ms);
  EXPECT_EQ(ids(1).size(), 5U);
}

TEST_F(DispatcherResends, CopiesOfReadsHaveABudgetToo) {
  for (int i = 0; i < 3000; ++i) get("k");
  ASSERT_EQ(all_ids(0).size(), 3000U);
  pass(900ms);
  EXPECT_EQ(all_ids(1).size(), 1024U);
}

TEST_F(DispatcherResends, LeaveANodeThatAnswersReadsButFinishesNoWrite) {
  put("stuck", 5s, 4000);
  lose_while([&] { get("other"); });
  const std::uint64_t copy = ids(1).at(0);
  EXPECT_TRUE(uses_node(0)) << "the whole cluster may have stalled";
  reply(1, copy, ErrorCode::ok);
  EXPECT_TRUE(uses_node(1));
  EXPECT_TRUE(dispatcher_->is_avoided(0, now_ + 9s));
  EXPECT_FALSE(dispatcher_->is_avoided(0, now_ + 10s));
}

TEST_F(DispatcherResends, StayAtANodeThatLosesOneWriteButNotAtOneThatLosesMore) {
  for (const std::size_t expected : {0U, 1U}) {
    put("large", 5s, 4000);
    lose_while([&] { put("small"); });
    const std::uint64_t copy = ids(1).at(0);
    ASSERT_TRUE(uses_node(0));
    reply(1, copy, ErrorCode::ok);
    EXPECT_TRUE(uses_node(expected));
  }
}

TEST_F(DispatcherResends, LeaveANodeThatAloneStaysOverloaded) {
  const auto call = put("k");
  const Clock::time_point began = now_;
  for (; !call->end; pass(10ms)) {
    for (const std::uint64_t id : ids(0)) reply(0, id, ErrorCode::overloaded);
    answer_all(1);
  }
  EXPECT_EQ(call->end->code, ErrorCode::ok);
  EXPECT_GT(now_ - began, 500ms);
  EXPECT_LT(now_ - began, 2s);
  EXPECT_TRUE(uses_node(1));
}

TEST_F(DispatcherResends, AvoidANodeFromItsFailedCheckOnAndNotFromTheEndOfThePoll) {
  Request request;
  request.body = wire::WatchRequest{.wait_ms = 15'000};
  request.deadline = now_ + 20s;
  request.done = [](const Ended& /*ended*/) {};
  dispatcher_->submit(std::move(request), now_);
  const std::uint64_t poll = ids(0).at(0);
  pass(3s);
  ASSERT_EQ(ids(1).at(0), poll);
  EXPECT_TRUE(dispatcher_->is_avoided(0, now_));
  now_ += 15s;
  dispatcher_->replied(1, wire::ChangesReply{.id = poll}, now_);
  EXPECT_FALSE(dispatcher_->is_avoided(0, now_));
}

TEST_F(DispatcherResends, AWatchHasTheOldFormOnlyOnAConnectionToAnOldNode) {
  start({"tcp://a:1"});
  const auto next_watch = [this] { return std::get<wire::WatchRequest>(packet(0).at(0)); };
  const auto call = submit(wire::WatchRequest{.wait_ms = 15'000}, 20s, std::nullopt);
  const wire::WatchRequest first = next_watch();
  EXPECT_TRUE(first.knows_runs);
  reply(0, first.id, ErrorCode::bad_request, "expected a known kind of request");
  EXPECT_FALSE(next_watch().knows_runs);

  dispatcher_->disconnected(0, now_);
  dispatcher_->connected(0, now_);
  pass(100ms);
  EXPECT_TRUE(next_watch().knows_runs) << "the node may have been upgraded";
  EXPECT_FALSE(call->end);
}

TEST_F(DispatcherResends, ALostPollEndsAlthoughOtherPollsPostponeEachCheck) {
  const Options options{.endpoints = {"tcp://a:1", "tcp://b:1"}, .watch_failover = 30s};
  dispatcher_.emplace(options, "", Seed{1});
  const auto lost = submit(wire::WatchRequest{.wait_ms = 15'000}, 20s, std::nullopt);
  ASSERT_EQ(ids(0).size(), 1U);
  for (int i = 0; i < 2; ++i) {
    Request request;
    request.body = wire::WatchRequest{.wait_ms = 15'000};
    request.deadline = now_ + 20s;
    request.done = [](const Ended& /*ended*/) {};
    dispatcher_->submit(std::move(request), now_);
    const std::uint64_t poll = ids(0).at(0);
    pass(15s);
    dispatcher_->replied(0, wire::ChangesReply{.id = poll}, now_);
  }
  pass(10ms);
  EXPECT_TRUE(lost->end);
}

}  // namespace
}  // namespace paxledger::client
