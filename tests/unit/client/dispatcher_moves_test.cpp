// When a client moves to the leader or to a nearer node, and that a move keeps the order of its
// requests.
#include <array>
#include <map>
#include <numeric>

#include "unit/client/dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

using namespace std::chrono_literals;

// Three nodes that answer after their round trip. A follower takes longer for a write.
class DispatcherMoves : public DispatcherTest {
 protected:
  struct Node {
    Duration round_trip = 1ms;
    std::string instance = "first";
    bool is_connected = false;
    bool is_dead = false;
    bool finishes_writes = true;
    std::optional<Clock::time_point> dialled_at;
    int reads = 0;
    int questions = 0;
    int writes = 0;
  };

  static Options balanced() {
    return {.endpoints = {"tcp://a:1", "tcp://b:1", "tcp://c:1"}, .balance = true};
  }
  void SetUp() override {
    dispatcher_.emplace(balanced(), "", Seed{1});
    dispatcher_->prefer(0);
  }

  // Calls `act` once in each `period`.
  void run(Duration time, Duration period, const std::function<void()>& act) {
    for (Duration done{}; done < time; done += 1ms) {
      now_ += 1ms;
      while (!replies_.empty() && replies_.begin()->first <= now_)
        replies_.extract(replies_.begin()).mapped()();
      if (now_ >= dispatcher_->next_tick()) dispatcher_->tick(now_);
      if (done % period == Duration::zero()) act();
      for (std::size_t endpoint = 0; endpoint < nodes_.size(); ++endpoint) serve(endpoint);
      dispatcher_->check_invariants();
    }
  }
  void write_for(Duration time, Duration period = 1ms, std::size_t bytes = 1) {
    run(time, period, [&] { calls_.push_back(put("k", 5s, bytes)); });
    run(100ms, 1s, [] {});
  }
  void read_for(Duration time) {
    const wire::GetRequest local{.consistency = kv::Consistency::local, .key = SharedBytes("k")};
    run(time, 100ms, [&] { submit(local, 5s, std::nullopt); });
  }
  // Returns the endpoint that gets a read now.
  std::size_t node_in_use() {
    for (Node& node : nodes_) node.reads = 0;
    read_for(100ms);
    return static_cast<std::size_t>(std::ranges::max_element(nodes_, {}, &Node::reads) -
                                    nodes_.begin());
  }
  // Starts another client, which is connected to no node.
  void start_client(std::uint64_t seed, const std::array<Duration, 3>& round_trips) {
    dispatcher_.emplace(balanced(), "", Seed{seed});
    replies_.clear();
    for (std::size_t i = 0; i < nodes_.size(); ++i) nodes_[i] = {.round_trip = round_trips[i]};
    handshake_round_trips_ = 3;
  }
  [[nodiscard]] auto connections() const {
    return std::ranges::count_if(nodes_, &Node::is_connected);
  }
  void expect_each_write_once_and_in_order() {
    std::vector<std::uint64_t> expected(calls_.size());
    std::iota(expected.begin(), expected.end(), 1);
    EXPECT_EQ(applied_, expected);
    for (const auto& call : calls_) ASSERT_EQ(call->end.value().code, ErrorCode::ok);
  }
  std::uint64_t moves() { return dispatcher_->counters().moves; }

  std::array<Node, 3> nodes_;
  std::size_t leader_ = 2;
  ErrorCode code_of_question_ = ErrorCode::ok;

 private:
  static NodeId id_at(std::size_t endpoint) {
    return NodeId(static_cast<std::uint32_t>(10 + endpoint));
  }

  void serve(std::size_t endpoint) {
    Node& node = nodes_[endpoint];
    if (dispatcher_->take_hang_up_wish(endpoint)) {
      node.is_connected = false;
      node.dialled_at.reset();
    }
    if (!dispatcher_->has_queued(endpoint)) return;
    if (node.is_dead) return dispatcher_->disconnected(endpoint, now_);
    if (!node.dialled_at) node.dialled_at = now_;
    if (now_ < *node.dialled_at + handshake_round_trips_ * node.round_trip) return;
    if (!std::exchange(node.is_connected, true)) dispatcher_->connected(endpoint, now_);
    for (const wire::ClientRequest& request : packet(endpoint)) answer(endpoint, request);
  }

  void answer(std::size_t endpoint, const wire::ClientRequest& request) {
    Node& node = nodes_[endpoint];
    wire::ValueReply reply{.id = wire::id_of(request), .value = SharedBytes(node.instance)};
    Duration delay = node.round_trip;
    std::uint64_t sequence = 0;
    if (const auto* admin = std::get_if<wire::AdminRequest>(&request)) {
      if (admin->action != "leader") return;
      ++node.questions;
      reply.code = code_of_question_;
      reply.leader = id_at(leader_);
    } else if (const auto* execute = std::get_if<wire::ExecuteRequest>(&request)) {
      ++node.writes;
      if (!node.finishes_writes) return;
      sequence = kv::read_layout(execute->command.view())->sequence.value();
      reply.value = kv::encode_session_id(SessionId(1));
      if (endpoint != leader_) delay += 20ms;
    } else if (std::get<wire::GetRequest>(request).key.view() == "k") {
      ++node.reads;
    }
    replies_.emplace(now_ + delay, [this, endpoint, reply, sequence] {
      if (sequence != 0) applied_.push_back(sequence);
      wire::ReplyWriter writer(ClusterId(1), id_at(endpoint));
      ASSERT_TRUE(writer.add(reply));
      if (nodes_[endpoint].is_connected)
        dispatcher_->received(endpoint, SharedBytes(writer.finish()), now_);
    });
  }

  int handshake_round_trips_ = 0;
  std::multimap<Clock::time_point, std::function<void()>> replies_;
  std::vector<std::shared_ptr<Call>> calls_;
  std::vector<std::uint64_t> applied_;
};

TEST_F(DispatcherMoves, SpreadOverNodesThatAreEquallyNear) {
  for (const Duration round_trip : {1ms, 30ms}) {
    std::array<int, 3> clients{};
    for (std::uint64_t seed = 1; seed <= 60; ++seed) {
      start_client(seed, {round_trip, round_trip, round_trip});
      read_for(2s);
      ++clients.at(node_in_use());
      EXPECT_EQ(moves(), 0U);
      EXPECT_EQ(connections(), 1);
    }
    EXPECT_GT(std::ranges::min(clients), 10);
  }
}

TEST_F(DispatcherMoves, SendEvenTheFirstRequestToANearNodeThatIsNamedFirst) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    start_client(seed, {1ms, 100ms, 100ms});
    const auto first = get("k");
    run(20ms, 1s, [] {});
    EXPECT_TRUE(first->end);
    read_for(2s);
    EXPECT_EQ(nodes_[1].reads + nodes_[2].reads + nodes_[1].questions + nodes_[2].questions, 0);
  }
}

TEST_F(DispatcherMoves, FindTheNearestNodeWhereverItIsNamedAndThenAskNoMore) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    start_client(seed, {100ms, 40ms, 10ms});
    read_for(6s);
    EXPECT_EQ(node_in_use(), 2U);
    EXPECT_EQ(connections(), 1);
    EXPECT_EQ(dispatcher_->next_tick(), kNever);
  }
}

TEST_F(DispatcherMoves, ReturnToANearNodeThatWasDown) {
  start_client(1, {1ms, 50ms, 50ms});
  nodes_[0].is_dead = true;
  read_for(5s);
  EXPECT_NE(node_in_use(), 0U);
  nodes_[0].is_dead = false;
  dispatcher_->connected(0, now_);
  read_for(2s);
  EXPECT_EQ(node_in_use(), 0U);
}

// The node is the leader and the nearest, and answers everything but writes.
TEST_F(DispatcherMoves, LeaveANodeThatFinishesNoWritesAndTryItLessAndLessOften) {
  start_client(1, {1ms, 20ms, 20ms});
  leader_ = 0;
  write_for(100ms);
  nodes_[0].finishes_writes = false;
  const auto work_for = [&](Duration time) {
    const int before = nodes_[0].writes;
    run(time, 20ms, [&] {
      put("k");
      get("k");
    });
    return nodes_[0].writes - before;
  };
  EXPECT_LE(work_for(1s), 35) << "the writes of 0.7 s";
  EXPECT_EQ(work_for(9s), 0);
  EXPECT_LT(work_for(60s), 2 * 35);
  nodes_[0].finishes_writes = true;
  EXPECT_GT(work_for(120s), 0);
  EXPECT_EQ(node_in_use(), 0U);
}

TEST_F(DispatcherMoves, FollowEachLeaderInOrderAndKeepOneConnection) {
  write_for(500ms);
  EXPECT_GT(nodes_[2].writes, 400);
  EXPECT_FALSE(nodes_[0].is_connected || nodes_[1].is_connected);
  leader_ = 1;
  write_for(2s);
  EXPECT_GT(nodes_[1].writes, 1000);
  EXPECT_EQ(moves(), 2U);
  expect_each_write_once_and_in_order();
}

TEST_F(DispatcherMoves, FindTheLeaderOfOldNodesAndPastADeadOne) {
  code_of_question_ = ErrorCode::bad_request;
  nodes_[1].is_dead = true;
  write_for(200ms);
  EXPECT_EQ(moves(), 1U);
}

TEST_F(DispatcherMoves, TryALostNodeLast) {
  dispatcher_->disconnected(1, now_);
  run(10s, 1s, [] {});
  write_for(200ms);
  EXPECT_EQ(moves(), 1U);
  EXPECT_EQ(nodes_[1].questions, 0);
}

TEST_F(DispatcherMoves, PassOverASilentNode) {
  nodes_[1].round_trip = 1h;
  write_for(2500ms);
  EXPECT_EQ(moves(), 1U);
  expect_each_write_once_and_in_order();
}

TEST_F(DispatcherMoves, CountLargeWritesAsSeveral) {
  write_for(1s, 300ms, 500'000);
  EXPECT_EQ(moves(), 1U);
}

TEST_F(DispatcherMoves, NeedManyRequestsThatNeedTheLeader) {
  write_for(3s, 100ms);
  const wire::GetRequest local{.consistency = kv::Consistency::local, .key = SharedBytes("k")};
  run(1s, 1ms, [&] { submit(local, 5s, std::nullopt); });
  run(1s, 1ms, [&] { get("k", 0); });
  EXPECT_EQ(nodes_[0].questions, 1) << "for its distance";
  run(100ms, 1ms, [&] { get("k"); });
  EXPECT_EQ(moves(), 1U);
}

TEST_F(DispatcherMoves, NeedTheOption) {
  start({"tcp://a:1", "tcp://b:1", "tcp://c:1"});
  write_for(500ms);
  EXPECT_EQ(nodes_[0].questions + nodes_[1].writes + nodes_[2].writes, 0);
}

TEST_F(DispatcherMoves, LeaveADistantLeaderAloneAndAskItRarely) {
  nodes_[2].round_trip = 10ms;
  write_for(60s, 10ms);
  EXPECT_EQ(moves(), 0U);
  EXPECT_EQ(nodes_[2].questions, 6 * 16);
  EXPECT_FALSE(nodes_[2].is_connected);
}

TEST_F(DispatcherMoves, DoNotLeadIntoAnotherCluster) {
  nodes_[2].instance = "restored";
  run(500ms, 1ms, [&] { get("k"); });
  EXPECT_GT(nodes_[2].questions, 0);
  EXPECT_EQ(moves(), 0U);
}

TEST_F(DispatcherMoves, EndBeforeARequestRunsOutOfTime) {
  submit(wire::AdminRequest{.action = "verify"}, 1h, 0);
  std::vector<std::shared_ptr<Call>> reads;
  run(500ms, 1ms, [&] { reads.push_back(get("k", std::nullopt, 100ms)); });
  write_for(2s);
  EXPECT_EQ(moves(), 0U);
  for (const auto& read : reads) ASSERT_EQ(read->end.value().code, ErrorCode::ok);
  expect_each_write_once_and_in_order();
}

TEST_F(DispatcherMoves, NeedADeadNodeOnlyWhileNoOtherServes) {
  nodes_[0].is_dead = true;
  run(1ms, 1ms, [&] { get("k"); });
  EXPECT_FALSE(dispatcher_->idle() || dispatcher_->needs_more_nodes(now_));
  write_for(2s);
  get("k");
  EXPECT_FALSE(dispatcher_->needs_more_nodes(now_));
  reply(2, ids(2).at(0), ErrorCode::no_quorum);
  EXPECT_FALSE(dispatcher_->needs_more_nodes(now_)) << "a majority is left";
  for (const std::size_t endpoint : {0U, 1U}) dispatcher_->disconnected(endpoint, now_);
  EXPECT_TRUE(dispatcher_->needs_more_nodes(now_));
}

TEST_F(DispatcherMoves, DialALostNodeNowAndThenWhileTheMajorityRefuses) {
  dispatcher_->disconnected(0, now_);
  for (const std::size_t endpoint : {1U, 2U}) dispatcher_->connected(endpoint, now_);
  get("k", std::nullopt, 1min);
  const auto dials_in = [&](Duration time) {
    int dials = 0;
    for (const auto end = now_ + time; now_ < end; pass(10ms)) {
      for (const std::size_t endpoint : {1U, 2U}) {
        for (const std::uint64_t id : ids(endpoint)) reply(endpoint, id, ErrorCode::no_quorum);
      }
      dials += dispatcher_->take_dial_wish(0) ? 1 : 0;
    }
    return dials;
  };
  EXPECT_EQ(dials_in(1s), 0);
  EXPECT_GE(dials_in(1600ms), 1);
  EXPECT_LE(dials_in(10s), 10);
}

}  // namespace
}  // namespace paxledger::client
