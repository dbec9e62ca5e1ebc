// What the simulated clients make of answers.
#include "sim/run/clients.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "unit/sim/one_node.hpp"

namespace paxledger::sim {
namespace {

// One client of a world of one node that answers nothing by itself.
class OneClient : public testing::Test {
 protected:
  static WorkProfile work() {
    WorkProfile work;
    work.operations = 100;
    work.reads_percent = 0;
    work.session_ms = kv::kSessionMillisecondsMax;
    work.timeout_ms_max = 20;
    return work;
  }

  // The client's turn; returns the first request that it makes in it.
  RequestKey wake() {
    const RequestKey request = world.next_request();
    clients.wake(0, world);
    return request;
  }
  void answer(RequestKey request, const kv::CommandResult& result) {
    Answered answered;
    answered.request.key = request;
    answered.request.node = kOnlyNode;
    answered.reply.request = request;
    answered.reply.what = result;
    clients.answered(answered, world);
  }

  World world{one_node(), {}};
  Clients clients{work(), Prng(Seed{1})};
};

TEST_F(OneClient, UsesOnlyTheSessionThatItAskedForLast) {
  const auto opened = [](std::uint64_t id) {
    return kv::CommandResult{ErrorCode::ok, {}, kv::encode_session_id(SessionId(id))};
  };
  const RequestKey opening = wake();
  world.set_now(world.now() + std::chrono::seconds(5));
  const RequestKey opening_again = wake();
  ASSERT_NE(opening, opening_again);
  answer(opening, opened(1));
  wake();
  EXPECT_TRUE(clients.history().empty()) << "it gave up that opening";
  answer(opening_again, opened(2));
  const RequestKey command = wake();
  ASSERT_EQ(clients.history().size(), 1u);
  answer(command, {ErrorCode::session_expired, {}, {}});
  const RequestKey opening_next = wake();
  wake();
  EXPECT_EQ(clients.history().size(), 1u) << "something is begun in a session that has expired";
  answer(opening_next, opened(3));
  wake();
  EXPECT_EQ(clients.history().size(), 2u);
}

class ManualRequests : public testing::Test {
 protected:
  ManualRequests() { elect_only_node(world); }
  Listeners listeners() {
    Listeners listeners;
    listeners.answered = [this](const Answered& answered) { clients.answered(answered, world); };
    return listeners;
  }
  const Operation& ask(Operation::Kind kind, const std::string& value = "") {
    const std::size_t place =
        clients.request(kOnlyNode, kind, "k", value, std::chrono::milliseconds(200), world);
    clients.send_waiting(world);
    return clients.history()[place];
  }

  Clients clients{WorkProfile{.clients = 0}, Prng(Seed{1})};
  World world{one_node(), listeners()};
};

TEST_F(ManualRequests, ShareASessionAndAreJudged) {
  EXPECT_EQ(ask(Operation::Kind::put, "v").revision, Revision(1));
  EXPECT_EQ(ask(Operation::Kind::get).found, "v");
  EXPECT_EQ(ask(Operation::Kind::get_local).found, "v");
  EXPECT_EQ(ask(Operation::Kind::remove).code, ErrorCode::ok);
  EXPECT_EQ(ask(Operation::Kind::get).code, ErrorCode::not_found);
  EXPECT_EQ(clients.verdict(world.history(), false), "");
}

TEST_F(ManualRequests, HaveAnUnknownOutcomeIfNoAnswerCame) {
  ask(Operation::Kind::put, "v");
  world.set_instant_disk(kOnlyNode, false);
  const Operation& lost = ask(Operation::Kind::put, "w");
  world.set_now(world.now() + std::chrono::milliseconds(200));
  world.fire(kOnlyNode);
  EXPECT_EQ(lost.code, ErrorCode::timeout);
  EXPECT_FALSE(lost.is_done());
}

}  // namespace
}  // namespace paxledger::sim
