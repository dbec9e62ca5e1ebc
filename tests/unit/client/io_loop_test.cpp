// What the clients of a process share, and what a blocking call does itself.
#include "client/transport/io_loop.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <future>
#include <thread>
#include <vector>

#include "client/transport/background.hpp"
#include "network/net/polling/descriptors.hpp"
#include "unit/client/fake_node.hpp"

namespace paxledger::client {
namespace {

using namespace std::chrono_literals;

class SharedLoop : public testing::Test {
 protected:
  static std::unique_ptr<Client> client_of(const FakeNode& node) {
    return std::move(*Client::connect({.endpoints = {node.endpoint()}, .deadline = 60s}));
  }
  static Outcome blocking_get(Client& db) {
    return block_on([&db] { return db.get("k"); });
  }
  static std::ptrdiff_t threads() {
    return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
  }
  static bool eventually(const std::function<bool()>& holds) {
    for (int tries = 0; tries < 6000; ++tries) {
      if (holds()) return true;
      std::this_thread::sleep_for(5ms);
    }
    return false;
  }
  // Returns once a callback of the client waits for `release`.
  static void block_a_callback(Client& db, const std::shared_future<void>& release) {
    const auto entered = as_future<bool>([&](const auto& enter) {
      db.get("k", kv::Consistency::local, {}, [enter, release](const Outcome&) {
        enter(true);
        release.wait();
      });
    });
    entered.wait();
  }

  FakeNode node_{FakeNode::always(ErrorCode::ok)};
};

TEST_F(SharedLoop, ServesMoreClientsThanZeroMqAllowsByDefaultWithoutFurtherThreads) {
  constexpr int kClients = ZMQ_MAX_SOCKETS_DFLT / 3 + 10;
  ASSERT_TRUE(net::raise_descriptor_limit().ok());
  std::vector<std::unique_ptr<Client>> clients;
  clients.push_back(client_of(node_));
  const std::ptrdiff_t with_one = threads();
  while (clients.size() < kClients) {
    clients.push_back(client_of(node_));
    ASSERT_TRUE(clients.back()->get("k").get().ok());
  }
  EXPECT_TRUE(eventually([&] { return threads() <= with_one; }));
}

TEST_F(SharedLoop, EndsWithTheLastClient) {
  auto db = client_of(node_);
  const std::weak_ptr<IoLoop> loop = *IoLoop::of_process();
  const std::shared_ptr<Background> outliving = db->background();
  bool has_run = false;
  {
    const auto held = outliving->lock();
    outliving->after(1h, [&has_run] { has_run = true; });
  }
  db.reset();
  EXPECT_TRUE(has_run);
  EXPECT_TRUE(loop.expired());
}

TEST_F(SharedLoop, RenewsALeaseWhileCallbacksOfOtherClientsBlock) {
  std::promise<void> release;
  const std::shared_future<void> released = release.get_future();
  // The first callback blocks while its client is still the only one.
  const auto first = client_of(node_);
  block_a_callback(*first, released);
  const auto second = client_of(node_);
  block_a_callback(*second, released);
  auto behind_the_callback = first->get("k");

  const auto holder = client_of(node_);
  Background& background = *holder->background();
  {
    const auto held = background.lock();
    const Renewals::Kept lease{1h, 10ms, background.lease_now(), [](const std::string&) {}};
    background.renewals().keep(LeaseId(7), lease);
  }
  EXPECT_TRUE(eventually([this] { return node_.commands().size() >= 5; }));
  EXPECT_EQ(behind_the_callback.wait_for(0s), std::future_status::timeout);

  const std::ptrdiff_t while_blocked = threads();
  release.set_value();
  EXPECT_TRUE(behind_the_callback.get().ok());
  EXPECT_TRUE(eventually([&] { return threads() <= while_blocked - 2; }));
}

TEST_F(SharedLoop, LetsACallbackUseAndCloseAnotherClient) {
  const auto db = client_of(node_);
  auto inner = as_future<bool>([&](const auto& done) {
    db->get("k", kv::Consistency::local, {}, [this, done](const Outcome&) {
      const bool is_ok = client_of(node_)->get("k").get().ok();
      done(is_ok);
    });
  });
  EXPECT_TRUE(inner.get());
}

TEST_F(SharedLoop, ABlockingCallReadsItsReplyItself) {
  const auto db = client_of(node_);
  const auto start = [&](const auto& done) {
    db->get("k", kv::Consistency::local, {},
            [done](const Outcome&) { done(std::this_thread::get_id()); });
  };
  // A call that is slow, or that meets a turn of the loop, is left to the loop.
  EXPECT_TRUE(
      eventually([&] { return await<std::thread::id>(start) == std::this_thread::get_id(); }));
}

TEST_F(SharedLoop, FinishesABlockingCallThatTakesLong) {
  const FakeNode slow([](const wire::ClientRequest& request) {
    std::this_thread::sleep_for(3 * BlockingCall::kServeTimeMax);
    return FakeNode::always(ErrorCode::ok)(request);
  });
  EXPECT_TRUE(blocking_get(*client_of(slow)).ok());

  const FakeNode silent(FakeNode::silent());
  const auto db = client_of(silent);
  const auto get = [&] { return db->get("k", kv::Consistency::local, {.deadline = 100ms}); };
  EXPECT_EQ(block_on(get).code, ErrorCode::timeout);
}

TEST_F(SharedLoop, ABlockingCallLosesNoPacketToASignal) {
  const auto db = client_of(node_);
  const auto before = std::signal(SIGURG, [](int) {});
  {
    const std::jthread signaller([caller = ::pthread_self()](const std::stop_token& stop) {
      while (!stop.stop_requested()) {
        ::pthread_kill(caller, SIGURG);
        std::this_thread::sleep_for(10us);
      }
    });
    // A request for one node is never sent again.
    const auto get = [&] {
      return db->get("k", kv::Consistency::local, {.deadline = 10s, .endpoint = 0});
    };
    for (int call = 0; call < 5000; ++call) ASSERT_TRUE(block_on(get).ok());
  }
  std::signal(SIGURG, before);
}

TEST_F(SharedLoop, SendsTheRequestOfABlockingCallThatIsAbandoned) {
  const auto db = client_of(node_);
  std::future<Outcome> outcome;
  {
    const BlockingCall call;
    outcome = db->get("k");
    EXPECT_TRUE(call.has_borrowed());
  }
  EXPECT_TRUE(outcome.get().ok());
}

TEST_F(SharedLoop, ClosesAClientDuringTheBlockingCallsOfOtherThreads) {
  for (int round = 0; round < 30; ++round) {
    const auto db = client_of(node_);
    std::atomic<int> answers = 0;
    const auto get_until_closed = [&] {
      Outcome outcome;
      for (; outcome.ok(); ++answers) outcome = blocking_get(*db);
      EXPECT_EQ(outcome.code, ErrorCode::shutting_down);
    };
    std::vector<std::jthread> callers;
    for (int i = 0; i <= round % 3; ++i) callers.emplace_back(get_until_closed);
    EXPECT_TRUE(eventually([&] { return answers > 20; }));
    db->close();
  }
}

}  // namespace
}  // namespace paxledger::client
