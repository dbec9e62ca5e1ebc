#include "client/transport/client.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/keys/scan.hpp"
#include "unit/client/fake_node.hpp"
#include "unit/net/greeting.hpp"
#include "unit/net/plain_server.hpp"

namespace paxledger::client {
namespace {

using std::chrono::milliseconds;

std::unique_ptr<Client> connect(std::vector<std::string> endpoints,
                                Duration attempt_timeout = milliseconds(100),
                                std::size_t outstanding_max = 4096) {
  Options options;
  options.endpoints = std::move(endpoints);
  options.deadline = std::chrono::seconds(5);
  options.attempt_timeout = attempt_timeout;
  options.outstanding_max = outstanding_max;
  auto client = Client::connect(std::move(options));
  EXPECT_TRUE(client.ok());
  return std::move(*client);
}

// An endpoint on which nobody listens.
std::string closed_endpoint() {
  FakeNode node(FakeNode::silent());
  return node.endpoint();
}

CallOptions within(milliseconds deadline) {
  CallOptions call;
  call.deadline = deadline;
  return call;
}

std::future<Outcome> put(Client& db, std::string_view key, std::string_view value,
                         const CallOptions& call = {}) {
  return db.execute(kv::Put{key, value}, call);
}

// A node that opens sessions and never says anything else.
FakeNode::Behaviour opens_sessions_only() {
  return [](const wire::ClientRequest& request) -> std::optional<wire::ClientReply> {
    const auto* execute = std::get_if<wire::ExecuteRequest>(&request);
    const auto command = kv::parse_command(execute->command.view());
    if (command->as<kv::OpenSession>() == nullptr) return std::nullopt;
    return FakeNode::always(ErrorCode::ok)(request);
  };
}

std::future<Result<wire::ScanReply>> page_after(Client& db, std::string_view key) {
  return as_future<Result<wire::ScanReply>>([&](const auto& done) {
    db.scan({.after = SharedBytes::copy_of(key)}, {},
            [done](const auto& page, std::size_t) { done(page); });
  });
}

TEST(Client, WritesAndReads) {
  FakeNode node(FakeNode::always(ErrorCode::ok));
  auto db = connect({node.endpoint()});
  EXPECT_TRUE(put(*db, "key", "value").get().ok());
  EXPECT_TRUE(db->get("key").get().ok());
  EXPECT_TRUE(db->get("key", kv::Consistency::ledger).get().ok());
  EXPECT_EQ(db->execute(kv::Remove{"key", Revision(3)}).get().revision, Revision(1));
  const auto commands = node.commands();
  ASSERT_EQ(commands.size(), 4u) << "a session, a put, a read, a remove";
  EXPECT_EQ(kv::parse_command(commands[3])->as<kv::Remove>()->if_revision, Revision(3));
}

TEST(Client, RefusesWhatCanNeverWorkBeforeItIsSent) {
  FakeNode node(FakeNode::always(ErrorCode::ok));
  auto db = connect({node.endpoint()});
  EXPECT_EQ(put(*db, "", "v").get().code, ErrorCode::bad_request);
  EXPECT_EQ(put(*db, std::string(4097, 'k'), "v").get().code, ErrorCode::too_large);
  EXPECT_EQ(put(*db, "k", std::string((2 << 20) + 1, 'v')).get().code, ErrorCode::too_large);
  EXPECT_TRUE(put(*db, std::string(4096, 'k'), std::string(1 << 20, 'v')).get().ok());
  EXPECT_EQ(client::scan(*db, {.mode = kv::Consistency::ledger}).error().code,
            ErrorCode::bad_request);
}

TEST(Client, RefusesBadOptions) {
  Options options;
  EXPECT_FALSE(Client::connect(options).ok());
  for (const char* endpoint : {"",
                               "127.0.0.1:1",
                               "tcp://",
                               "tcp://host",
                               "tcp://host:",
                               "tcp://:1",
                               "tcp://host:x",
                               "http://host:1",
                               "tcp://host:0",
                               "tcp://host:65536",
                               "tcp://host:99999999999999999999",
                               "tcp://host:-1",
                               "tcp://host:1 ",
                               " tcp://host:1",
                               "tcp://*:1",
                               "tcp://:0;host:1",
                               "tcp://ho st:1",
                               "tcp://[]:1",
                               "tcp://::1:1",
                               "tcp://host/:1",
                               "tcp://host:1:1",
                               "tcp://127.0.0.010:1"}) {
    options.endpoints = {endpoint};
    EXPECT_FALSE(Client::connect(options).ok()) << endpoint;
  }
  for (const char* endpoint : {"tcp://host:1", "tcp://a-b.example_c:65535", "tcp://127.0.0.1:7101",
                               "tcp://[::1]:7101", "tcp://[fe80::1%eth0]:7101"}) {
    options.endpoints = {endpoint};
    EXPECT_TRUE(Client::connect(options).ok()) << endpoint;
  }
}

TEST(Client, ConnectsAgainToANodeThatRefusedIt) {
  const net::KeyPair server = net::draw_key_pair();
  // A FakeNode without keys could close before it has greeted, which a real node never does.
  std::optional<net::test::PlainServer> without_keys(net::test::greeting("NULL"));
  const std::string endpoint = without_keys->endpoint();
  Options options;
  options.endpoints = {endpoint};
  options.secret_key = net::draw_key_pair().secret_key;
  EXPECT_FALSE(Client::connect(options).ok()) << "the node's key is missing";
  options.server_keys[endpoint] = server.public_key;
  const auto db = *Client::connect(options);
  // A call waits until its deadline, which a busy machine may reach before the handshake.
  Outcome refused;
  for (int attempt = 0; attempt < 40 && refused.code != ErrorCode::unauthorized; ++attempt) {
    refused = db->get("key", kv::Consistency::linearizable, within(milliseconds(500))).get();
  }
  EXPECT_EQ(refused.code, ErrorCode::unauthorized) << refused.error().message;
  without_keys.reset();
  const FakeNode node(FakeNode::always(ErrorCode::ok), endpoint, ClusterId(1), server);
  EXPECT_TRUE(db->get("key").get().ok());
}

TEST(Client, NamesWhatAnswersInPlaceOfANodeAndConnectsOnceTheNodeIsBack) {
  const net::KeyPair server = net::draw_key_pair();
  for (const bool answers : {true, false}) {
    std::optional<net::test::PlainServer> proxy;
    proxy.emplace(answers ? std::optional(net::test::kServiceUnavailable) : std::nullopt);
    const std::string endpoint = proxy->endpoint();
    const auto db = *Client::connect({.endpoints = {endpoint},
                                      .secret_key = net::draw_key_pair().secret_key,
                                      .server_keys = {{endpoint, server.public_key}}});
    const auto failed =
        db->get("key", kv::Consistency::linearizable, within(milliseconds(700))).get();
    const std::string& message = failed.message;
    EXPECT_NE(message.find(answers ? "is not ZeroMQ" : "too slow"), message.npos) << message;
    EXPECT_EQ(message.find("key"), message.npos) << message;
    proxy.reset();
    const FakeNode node(FakeNode::always(ErrorCode::ok), endpoint, ClusterId(1), server);
    EXPECT_TRUE(db->get("key").get().ok());
  }
}

TEST(Client, GoesToTheNextNodeWhenNobodyListens) {
  FakeNode node(FakeNode::always(ErrorCode::ok));
  auto db = connect({closed_endpoint(), node.endpoint()}, std::chrono::seconds(4));
  EXPECT_TRUE(put(*db, "k", "v").get().ok()) << "a refused connection is noticed at once";
}

TEST(Client, GoesToTheNextNodeWhenOneIsSilentAndKeepsSessionAndSequence) {
  FakeNode silent(opens_sessions_only());
  FakeNode node(FakeNode::always(ErrorCode::ok));
  auto db = connect({silent.endpoint(), node.endpoint()});
  EXPECT_TRUE(put(*db, "k", "v").get().ok());
  ASSERT_EQ(silent.commands().size(), 2u);
  ASSERT_EQ(node.commands().size(), 1u);
  EXPECT_EQ(silent.commands()[1], node.commands()[0]);
}

TEST(Client, GoesOnWhenItsNodeDies) {
  auto first = std::make_unique<FakeNode>(FakeNode::always(ErrorCode::ok));
  FakeNode second(FakeNode::always(ErrorCode::ok));
  auto db = connect({first->endpoint(), second.endpoint()}, std::chrono::seconds(4));
  EXPECT_TRUE(put(*db, "k", "1").get().ok());
  first.reset();
  EXPECT_TRUE(put(*db, "k", "2").get().ok());
}

TEST(Client, EndsAWriteWithoutAnAnswerByItsDeadlineAsUnknown) {
  FakeNode node(opens_sessions_only());
  auto db = connect({node.endpoint()});
  const auto begin = std::chrono::steady_clock::now();
  EXPECT_EQ(put(*db, "k", "v", within(milliseconds(300))).get().code, ErrorCode::timeout);
  EXPECT_GE(std::chrono::steady_clock::now() - begin, milliseconds(290));
}

TEST(Client, SaysNoQuorumForAWriteThatReachedNobody) {
  auto db = connect({closed_endpoint()});
  EXPECT_EQ(put(*db, "k", "v", within(milliseconds(200))).get().code, ErrorCode::no_quorum);
  CallOptions fixed;
  fixed.endpoint = 0;
  EXPECT_EQ(db->admin("status", {}, fixed).get().code, ErrorCode::io);
  fixed.endpoint = 1;
  EXPECT_EQ(db->admin("status", {}, fixed).get().code, ErrorCode::bad_request);
}

TEST(Client, SaysOverloadedBeyondItsBound) {
  FakeNode node(FakeNode::silent());
  auto db = connect({node.endpoint()}, milliseconds(100), 2);
  auto a = db->get("a");
  auto b = db->get("b");
  EXPECT_EQ(db->get("c").get().code, ErrorCode::overloaded);
  db->close();
  EXPECT_EQ(a.get().code, ErrorCode::shutting_down);
}

TEST(Client, ClosingEndsEverythingUnderWay) {
  FakeNode node(FakeNode::silent());
  auto db = connect({node.endpoint()});
  std::vector<std::future<Outcome>> pending;
  for (int i = 0; i < 100; ++i) {
    pending.push_back(i % 2 == 0 ? put(*db, "k", "v") : db->get("k"));
  }
  auto scan = page_after(*db, "");
  db->close();
  for (auto& call : pending) EXPECT_EQ(call.get().code, ErrorCode::shutting_down);
  EXPECT_EQ(scan.get().error().code, ErrorCode::shutting_down);
  EXPECT_EQ(put(*db, "k", "v").get().code, ErrorCode::shutting_down);
  db->close();
}

// A client that has a session to take back.
std::unique_ptr<Client> connect_with_session(const FakeNode& node) {
  auto db = connect({node.endpoint()});
  EXPECT_EQ(put(*db, "k", "v", within(milliseconds(100))).get().code, ErrorCode::timeout);
  return db;
}

// Runs `work` while a callback occupies the I/O thread of the process, so no client makes progress.
void while_io_stands_still(const std::function<void()>& work) {
  FakeNode node(FakeNode::always(ErrorCode::ok));
  std::promise<void> has_stopped;
  std::promise<void> has_worked;
  const auto db = connect({node.endpoint()});
  db->get("k", kv::Consistency::local, {}, [&, worked = has_worked.get_future().share()](auto) {
    has_stopped.set_value();
    EXPECT_EQ(worked.wait_for(std::chrono::seconds(30)), std::future_status::ready)
        << "the work waits for the I/O thread";
  });
  has_stopped.get_future().wait();
  work();
  has_worked.set_value();
}

TEST(Client, ManyThatBeginToCloseTogetherWaitTogether) {
  FakeNode node(opens_sessions_only());
  std::vector<std::unique_ptr<Client>> all;
  for (int i = 0; i < 8; ++i) all.push_back(connect_with_session(node));
  const auto begin = std::chrono::steady_clock::now();
  while_io_stands_still([&] {
    for (auto& each : all) each->begin_close();
    EXPECT_FALSE(all[0]->wait_closed(begin));
  });
  EXPECT_EQ(put(*all[0], "k", "v").get().code, ErrorCode::shutting_down);
  // All end before the first close(), which has nothing left to wait for.
  for (auto& each : all) ASSERT_TRUE(each->wait_closed(begin + std::chrono::seconds(60)));
  EXPECT_GE(std::chrono::steady_clock::now() - begin, milliseconds(250)) << "no session is closed";
  while_io_stands_still([&] {
    for (auto& each : all) each->close();
  });
  EXPECT_TRUE(all[0]->wait_closed(begin));
}

TEST(Client, DoesNotWaitForASessionThatIsAbandoned) {
  FakeNode node(opens_sessions_only());
  auto db = connect_with_session(node);
  db->begin_close(true);
  db->close();
  // A client that waited would have asked the node to close the session before it ended.
  for (const std::string& command : node.commands())
    EXPECT_EQ(kv::parse_command(command)->as<kv::CloseSession>(), nullptr);
}

TEST(Client, CallbacksMayCallAgain) {
  FakeNode node(FakeNode::always(ErrorCode::ok));
  auto db = connect({node.endpoint()});
  std::promise<void> finished;
  std::atomic<int> left = 1000;
  std::function<void(Outcome)> again = [&](const Outcome& outcome) {
    EXPECT_TRUE(outcome.ok());
    if (--left == 0) {
      finished.set_value();
    } else {
      db->execute(kv::Put{"k"}, {}, again);
    }
  };
  db->execute(kv::Put{"k"}, {}, again);
  finished.get_future().get();
}

TEST(Client, ManyThreadsShareOneSession) {
  FakeNode node(FakeNode::always(ErrorCode::ok));
  auto db = connect({node.endpoint()});
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < 200; ++i) EXPECT_TRUE(put(*db, "k", "v").get().ok());
    });
  }
  for (auto& thread : threads) thread.join();
  std::set<Sequence> sequences;
  for (const std::string& command : node.commands()) {
    sequences.insert(kv::parse_command(command)->sequence);
  }
  EXPECT_EQ(sequences.size(), 801u) << "1 to 800, and 0 of the command that opens the session";
}

TEST(Client, CallsThatWaitTogetherTravelTogether) {
  FakeNode node(FakeNode::always(ErrorCode::ok));
  auto db = connect({node.endpoint()});
  ASSERT_TRUE(db->get("first").get().ok());
  const std::size_t before = node.packets();
  std::promise<void> release;
  // The I/O thread is held in a callback while the calls are made, so that they wait together.
  std::promise<void> held;
  db->get("hold", kv::Consistency::linearizable, {}, [&](const Outcome&) {
    held.set_value();
    release.get_future().get();
  });
  held.get_future().get();
  std::vector<std::future<Outcome>> calls;
  for (int i = 0; i < 100; ++i) calls.push_back(db->get("k"));
  release.set_value();
  for (auto& call : calls) EXPECT_TRUE(call.get().ok());
  EXPECT_EQ(node.packets() - before, 2u);
}

TEST(Client, ScansAPage) {
  FakeNode node([](const wire::ClientRequest& request) -> std::optional<wire::ClientReply> {
    const auto& scan = std::get<wire::ScanRequest>(request);
    wire::ScanReply page;
    page.id = scan.id;
    page.more = true;
    // After "b" it promises more and gives nothing.
    if (scan.after.view() == "a")
      page.items.push_back({SharedBytes::copy_of("b"), {}, Revision(1)});
    return page;
  });
  auto db = connect({node.endpoint()});
  const auto page = page_after(*db, "a").get();
  ASSERT_TRUE(page.ok());
  ASSERT_EQ(page->items.size(), 1u);
  EXPECT_EQ(page->items[0].key.view(), "b");
  EXPECT_TRUE(page->more);
  EXPECT_EQ(page_after(*db, "b").get().error().code, ErrorCode::bad_request)
      << "else it never ends";
}

TEST(Client, AnAnswerOfAWrongKindIsAnError) {
  FakeNode node([](const wire::ClientRequest& request) -> std::optional<wire::ClientReply> {
    wire::ScanReply page;
    page.id = wire::id_of(request);
    return page;
  });
  auto db = connect({node.endpoint()});
  EXPECT_EQ(db->get("k").get().code, ErrorCode::bad_request);
  EXPECT_EQ(db->chain(Height(1)).get().error().code, ErrorCode::bad_request);
}

TEST(Client, SurvivesRepliesThatAreGarbage) {
  zmq::context_t context;
  zmq::socket_t router(context, zmq::socket_type::router);
  router.set(zmq::sockopt::linger, 0);
  router.bind("tcp://127.0.0.1:*");
  FakeNode good(FakeNode::always(ErrorCode::ok));
  auto db = connect({router.get(zmq::sockopt::last_endpoint), good.endpoint()});
  auto call = db->get("k");
  zmq::message_t id;
  zmq::message_t frame;
  (void)router.recv(id);
  (void)router.recv(frame);
  router.send(id, zmq::send_flags::sndmore);
  router.send(zmq::str_buffer("garbage"), zmq::send_flags::none);
  EXPECT_TRUE(call.get().ok()) << "the other node is asked";
}

}  // namespace
}  // namespace paxledger::client
