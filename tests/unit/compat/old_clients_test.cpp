#include "compat/old_clients.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <map>
#include <memory>
#include <vector>

#include "core/kv/state_machine.hpp"
#include "network/wire/client/client_codec.hpp"

namespace paxledger::compat {
namespace {

using kv::CommandKind;
using testing::HasSubstr;

constexpr ClusterId kOurCluster{7};
constexpr std::uint64_t kTtlMs = 1000;

SharedBytes old_command(CommandKind kind, std::uint64_t session, std::uint64_t sequence = 0,
                        std::string_view key = {}, std::string_view value = {}) {
  std::string bytes = kv::encode_layout(
      {kind, SessionId(session), Sequence(sequence), Sequence(sequence == 0 ? 0 : sequence - 1),
       kind == CommandKind::open_session ? kTtlMs : 0, key, value});
  bytes.front() = 1;
  return SharedBytes(std::move(bytes));
}
SharedBytes old_open(std::uint64_t session) {
  return old_command(CommandKind::open_session, session);
}
SharedBytes old_put(std::uint64_t session, std::uint64_t sequence, std::string_view value) {
  return old_command(CommandKind::put, session, sequence, "key", value);
}

// The state of a cluster, and when each value was written to "key".
struct AgreedState {
  kv::CommandResult apply(const SharedBytes& command) {
    const auto before = machine.read("key").revision;
    auto result = machine.apply(*kv::parse_command(command.view())).result;
    const auto after = machine.read("key");
    if (after.revision != before) writes[std::string(after.value.view())].push_back(after.revision);
    return result;
  }
  void pass(std::uint64_t milliseconds) {
    machine.advance_time(machine.time().plus(milliseconds * 1000));
  }

  kv::StateMachine machine;
  std::map<std::string, std::vector<Revision>> writes;
};

// A node that catches up only for a linearizable read.
struct LaggingNode {
  explicit LaggingNode(AgreedState& agreed, OldClients::Settings settings = {kOurCluster})
      : state(&agreed), clients(settings, [this]() -> const kv::Tree& { return applied; }) {
    spdlog::set_level(spdlog::level::off);
  }

  std::optional<wire::ClientReply> take(const SharedBytes& command, std::uint64_t id = 1) {
    return clients.take({}, wire::ExecuteRequest{id, 0, command}, Instant(std::chrono::seconds(5)));
  }
  std::optional<wire::ClientReply> serve(const wire::ClientRequest& request) {
    kv::CommandResult result;
    if (const auto* const get = std::get_if<wire::GetRequest>(&request)) {
      EXPECT_EQ(get->consistency, kv::Consistency::linearizable);
      applied = state->machine.tree();
      result = state->machine.read(get->key.view());
    } else {
      result = state->apply(std::get<wire::ExecuteRequest>(request).command);
    }
    return clients.answer(
        wire::ValueReply{wire::id_of(request), result.code, result.revision, {}, result.value});
  }
  std::optional<wire::ClientReply> step() { return serve(clients.next({}).request); }
  wire::ValueReply finish(std::optional<wire::ClientReply> reply = {}) {
    while (!reply) reply = step();
    return std::get<wire::ValueReply>(*reply);
  }
  wire::ValueReply call(const SharedBytes& command) { return finish(take(command)); }

  AgreedState* state;
  kv::Tree applied;
  OldClients clients;
};

class OldClientsTest : public testing::Test {
 protected:
  AgreedState state_;
  LaggingNode one_{state_};
  LaggingNode two_{state_, {.cluster = kOurCluster, .seed = 2}};
};

TEST_F(OldClientsTest, ARetryThroughANodeThatLagsGetsTheFirstResult) {
  const auto opened = one_.call(old_open(5));
  EXPECT_EQ(opened.code, ErrorCode::ok);
  EXPECT_TRUE(opened.value.empty());
  const auto first = one_.call(old_put(5, 1, "a"));
  EXPECT_EQ(first.code, ErrorCode::ok);
  EXPECT_EQ(two_.call(old_put(5, 1, "a")).revision, first.revision);
  EXPECT_EQ(state_.writes["a"].size(), 1u);
}

TEST_F(OldClientsTest, LateCopiesDoNotUndoANewerWrite) {
  one_.call(old_open(5));
  one_.call(old_put(5, 1, "old"));
  EXPECT_EQ(one_.call(old_command(CommandKind::close_session, 5, 2)).code, ErrorCode::ok);
  one_.call(old_open(6));
  one_.call(old_put(6, 1, "new"));
  state_.pass(1000 * kTtlMs);
  for (LaggingNode* node : {&one_, &two_}) {
    EXPECT_EQ(node->call(old_open(5)).code, ErrorCode::session_expired);
    EXPECT_EQ(node->call(old_put(5, 1, "old")).code, ErrorCode::session_expired);
  }
  EXPECT_EQ(state_.machine.read("key").value.view(), "new");
}

TEST_F(OldClientsTest, TwoNodesThatOpenOneIdAgreeOnOneSession) {
  ASSERT_FALSE(one_.take(old_open(5)) || two_.take(old_open(5)));
  for (int step = 0; step < 2; ++step) ASSERT_FALSE(one_.step() || two_.step());
  EXPECT_EQ(state_.machine.session_count(), 2u);
  EXPECT_EQ(two_.finish().code, ErrorCode::ok);
  EXPECT_EQ(one_.finish().code, ErrorCode::ok);
  EXPECT_EQ(state_.machine.session_count(), 1u);
  EXPECT_EQ(one_.call(old_put(5, 1, "a")).revision, Revision(2));
  EXPECT_EQ(two_.call(old_put(5, 1, "a")).revision, Revision(2));
}

TEST_F(OldClientsTest, OpeningAgainKeepsTheSessionAndItsResults) {
  one_.call(old_open(5));
  for (int round = 0; round < 6; ++round) {
    state_.pass(kTtlMs * 2 / 3);
    EXPECT_EQ(two_.call(old_open(5)).code, ErrorCode::ok);
    if (round == 2) one_.call(old_put(5, 1, "a"));
  }
  EXPECT_EQ(one_.call(old_put(5, 1, "a")).revision, Revision(2));
  EXPECT_EQ(state_.machine.revision(), Revision(2));
}

TEST_F(OldClientsTest, AnUnknownIdCanOnlyBeClosed) {
  EXPECT_EQ(one_.call(old_put(5, 1, "a")).code, ErrorCode::session_expired);
  EXPECT_EQ(one_.call(old_command(CommandKind::close_session, 5, 1)).code, ErrorCode::ok);
  EXPECT_EQ(state_.machine.revision(), Revision(0));
}

TEST_F(OldClientsTest, ABindingOfAnotherClusterReachesNoSession) {
  one_.call(old_open(5));
  LaggingNode restored(state_, {ClusterId(8)});
  EXPECT_EQ(restored.call(old_open(5)).code, ErrorCode::session_expired);
  EXPECT_EQ(restored.call(old_put(5, 1, "a")).code, ErrorCode::session_expired);
  restored.call(old_command(CommandKind::close_session, 5, 1));
  EXPECT_EQ(state_.machine.session_count(), 1u);
}

TEST_F(OldClientsTest, TheLimitRefusesOnlyNewSessions) {
  LaggingNode node(state_, {.cluster = kOurCluster, .bindings_max = 2});
  one_.call(old_open(5));
  // The second of these counts the first, which has no binding yet.
  ASSERT_FALSE(node.take(old_open(6)) || node.take(old_open(7)) || node.step());
  const auto refusal = node.finish();
  EXPECT_EQ(refusal.code, ErrorCode::too_large);
  EXPECT_THAT(refusal.message, HasSubstr("limit of 2 sessions"));
  EXPECT_EQ(node.finish().code, ErrorCode::ok);
  EXPECT_EQ(node.call(old_open(7)).code, ErrorCode::too_large);
  EXPECT_EQ(node.call(old_open(5)).code, ErrorCode::ok);
  EXPECT_EQ(node.call(old_put(6, 1, "a")).code, ErrorCode::ok);
}

TEST_F(OldClientsTest, WhatWaitsIsBounded) {
  LaggingNode node(state_, {.cluster = kOurCluster, .openings_max = 1, .waiting_bytes_max = 100});
  ASSERT_FALSE(node.take(old_put(5, 1, std::string(100, 'a'))));
  EXPECT_EQ(node.call(old_put(5, 2, "b")).code, ErrorCode::overloaded);
  EXPECT_EQ(node.finish().code, ErrorCode::session_expired);

  ASSERT_FALSE(node.take(old_open(6)) || node.take(old_open(7)));
  EXPECT_EQ(node.finish().code, ErrorCode::overloaded);
  EXPECT_EQ(node.finish().code, ErrorCode::ok);
  EXPECT_EQ(node.call(old_open(7)).code, ErrorCode::ok);
}

TEST_F(OldClientsTest, AllStepsShareTheBudget) {
  ASSERT_FALSE(one_.take(old_open(5)) || one_.step());
  const auto request = one_.clients.next(Instant(std::chrono::seconds(3))).request;
  EXPECT_EQ(std::get<wire::ExecuteRequest>(request).budget_ms, 2000u);
  ASSERT_FALSE(one_.serve(request));
  const auto late = one_.clients.next(Instant(std::chrono::seconds(9))).request;
  EXPECT_EQ(std::get<wire::ExecuteRequest>(late).budget_ms, 1u);  // 0 would mean 5 s
}

TEST_F(OldClientsTest, RefusesWhatProtocolOneLacks) {
  const auto refusal = [this](const SharedBytes& command) { return one_.call(command); };
  EXPECT_EQ(refusal(old_put(5, 1, std::string((1 << 20) + 1, 'a'))).code, ErrorCode::too_large);
  for (const SharedBytes& command :
       {SharedBytes(), old_put(0, 1, "a"), old_put(5, 0, "a"), old_put(5, UINT64_MAX, "a"),
        old_command(CommandKind::raise_revision, 5, 1),
        old_command(CommandKind::open_session, 5, 0, {}, "owner"),
        old_command(CommandKind::remove, 5, 1, std::string(kBindingPrefix) + "0000000000000005"),
        SharedBytes(kv::encode_command({kv::OpenSession{kTtlMs}, SessionId(5)}))}) {
    EXPECT_EQ(refusal(command).code, ErrorCode::bad_request) << printable(command.view());
  }
  EXPECT_EQ(one_.finish(one_.clients.take({}, wire::LeasesRequest{}, {})).code,
            ErrorCode::bad_request);
  EXPECT_FALSE(one_.clients.has_next());
}

TEST_F(OldClientsTest, PrunedIsABadRequest) {
  ASSERT_FALSE(one_.clients.take({}, wire::ChainRequest{.id = 44}, {}));
  const auto id = wire::id_of(one_.clients.next({}).request);
  const auto reply = one_.finish(one_.clients.answer(wire::ValueReply{id, ErrorCode::pruned}));
  EXPECT_EQ(reply.id, 44u);
  EXPECT_EQ(reply.code, ErrorCode::bad_request);
}

// Clients open, write three times and close. Requests at every stage are reordered, refused, lost
// and repeated at any later time, while sessions expire and nodes restart.
class FaultyRun {
 public:
  explicit FaultyRun(std::uint64_t seed) : random_(seed) {
    for (std::size_t node = 0; node < nodes_.size(); ++node) restart(node);
    for (Client& client : clients_) client.session = ++last_session_;
  }

  void step() {
    const std::size_t dice = below(100);
    const std::size_t node = below(nodes_.size());
    if (dice < 15) {
      sent_.push_back(next_of(below(clients_.size())));
      deliver(node, sent_.size() - 1);
    } else if (dice < 25 && !sent_.empty()) {
      deliver(node, below(sent_.size()));
    } else if (dice < 30 && !stray_.empty()) {
      state.apply(stray_[below(stray_.size())]);
    } else if (dice == 30) {
      state.pass(below(kTtlMs));
    } else if (dice == 31) {
      restart(node);
    } else {
      serve(node);
    }
  }
  // Returns how many requests the nodes still hold.
  std::size_t drain() {
    std::size_t held = 0;
    for (std::size_t node = 0; node < nodes_.size(); ++node) {
      while (serve(node)) {
      }
      held += nodes_[node]->clients.unanswered();
    }
    return held;
  }

  AgreedState state;
  std::multimap<std::string, Revision> acknowledged;

 private:
  struct Client {
    std::uint64_t session = 0;
    std::uint64_t sequence = 0;
  };
  struct Sent {
    std::size_t client;
    Client at;
    std::string value;
    SharedBytes command;
  };
  static constexpr std::uint64_t kClosing = 4;

  std::size_t below(std::size_t end) { return random_() % end; }
  void restart(std::size_t node) {
    nodes_[node] = std::make_unique<LaggingNode>(
        state, OldClients::Settings{.cluster = kOurCluster, .seed = random_()});
    under_way_[node].clear();
  }
  Sent next_of(std::size_t client) {
    const auto [session, sequence] = clients_[client];
    if (sequence == 0) return {client, clients_[client], {}, old_open(session)};
    if (sequence == kClosing) {
      return {client, clients_[client], {}, old_command(CommandKind::close_session, session, 4)};
    }
    const std::string value = std::to_string(session) + "/" + std::to_string(sequence);
    return {client, clients_[client], value, old_put(session, sequence, value)};
  }
  void deliver(std::size_t node, std::size_t sent) {
    hear(nodes_[node]->take(sent_[sent].command, sent));
  }
  bool serve(std::size_t node) {
    OldClients& edge = nodes_[node]->clients;
    auto& requests = under_way_[node];
    while (edge.has_next()) {
      requests.push_back(edge.next({}).request);
      const auto* const execution = std::get_if<wire::ExecuteRequest>(&requests.back());
      if (execution != nullptr && below(2) == 0) stray_.push_back(execution->command);
    }
    if (requests.empty()) return false;
    std::swap(requests[below(requests.size())], requests.back());
    const wire::ClientRequest request = std::move(requests.back());
    requests.pop_back();
    const auto* const execution = std::get_if<wire::ExecuteRequest>(&request);
    const std::size_t dice = below(10);
    if (dice > 1) {
      hear(nodes_[node]->serve(request));
      return true;
    }
    if (dice == 0 && execution != nullptr) state.apply(execution->command);
    const auto code = execution != nullptr ? ErrorCode::timeout : ErrorCode::no_quorum;
    hear(edge.answer(wire::ValueReply{wire::id_of(request), code}));
    return true;
  }
  void hear(const std::optional<wire::ClientReply>& answer) {
    if (!answer) return;
    const auto& reply = std::get<wire::ValueReply>(*answer);
    const Sent& sent = sent_.at(reply.id);
    const bool is_ok = reply.code == ErrorCode::ok;
    if (is_ok && !sent.value.empty()) acknowledged.emplace(sent.value, reply.revision);
    Client& client = clients_[sent.client];
    if (client.session != sent.at.session || client.sequence != sent.at.sequence) return;
    EXPECT_NE(reply.code, ErrorCode::bad_request) << reply.message;
    if (reply.code == ErrorCode::session_expired || (is_ok && client.sequence++ == kClosing)) {
      client = {++last_session_};
    }
  }

  std::mt19937_64 random_;
  std::array<std::unique_ptr<LaggingNode>, 3> nodes_;
  std::array<std::vector<wire::ClientRequest>, 3> under_way_;
  std::array<Client, 3> clients_;
  std::uint64_t last_session_ = 0;
  std::vector<Sent> sent_;
  std::vector<SharedBytes> stray_;  // copies of what nodes have proposed
};

TEST(OldClientsUnderFaults, EachWriteTakesEffectAtMostOnce) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    FaultyRun run(seed);
    for (int step = 0; step < 3000; ++step) run.step();
    EXPECT_EQ(run.drain(), 0u);
    EXPECT_GT(run.state.writes.size(), 20u);
    for (const auto& [value, revisions] : run.state.writes)
      ASSERT_EQ(revisions.size(), 1u) << value;
    for (const auto& [value, revision] : run.acknowledged) {
      ASSERT_EQ(run.state.writes[value], std::vector{revision}) << value;
    }
  }
}

}  // namespace
}  // namespace paxledger::compat
