#include "network/net/sockets/dialer.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>

#include "network/net/polling/poller.hpp"
#include "unit/net/plain_server.hpp"
#include "unit/net/sockets.hpp"

namespace paxledger::net {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using Kind = DialEvent::Kind;
using Found = Result<std::vector<Address>>;

class DialerTest : public testing::Test {
 protected:
  // Returns the endpoint.
  std::string listen(const std::string& endpoint = "tcp://127.0.0.1:0", bool with_keys = false) {
    router_ = context_.open(zmq::socket_type::router, {.messages_received_max = 1}).value();
    EXPECT_TRUE(!with_keys || require_keys(router_, node_keys_, "test").ok());
    EXPECT_TRUE(test::eventually([&] { return net::bind(router_, endpoint).ok(); }));
    return bound_endpoint(router_);
  }

  Dialer dial(DialerSettings settings) {
    return Dialer::open(context_, std::move(settings)).value();
  }

  [[nodiscard]] DialerSettings with_keys(const std::string& endpoint) const {
    return {.endpoint = endpoint, .keys = draw_key_pair(), .server_key = node_keys_.public_key};
  }

  // The next event but `accepted`. Sleeps on the descriptor, as an owner does.
  static std::optional<DialEvent> next(Dialer& dialer, Duration longest = 10s) {
    const auto end = std::chrono::steady_clock::now() + longest;
    Poller poller;
    poller.add(dialer.descriptor());
    while (true) {
      while (auto event = dialer.next_event()) {
        if (event->kind != Kind::accepted) return event;
      }
      poller.wait(end - std::chrono::steady_clock::now());
      if (std::chrono::steady_clock::now() >= end) return std::nullopt;
    }
  }

  static bool reaches(Dialer& dialer, Kind kind) {
    for (int events = 0; events < 20; ++events) {
      if (next(dialer).value().kind == kind) return true;
    }
    return false;
  }

  bool delivers(Dialer& dialer) {
    return dialer.send("hello") == Sent::yes && test::wait_readable(router_);
  }

  Context context_ = Context::create().value();
  KeyPair node_keys_ = draw_key_pair();
  zmq::socket_t router_;
};

TEST_F(DialerTest, ReportsAClosedAndARefusedConnectionAndDialsAgain) {
  const std::string endpoint = listen();
  Dialer dialer = dial({.endpoint = endpoint});
  EXPECT_EQ(dialer.send("early"), Sent::not_connected);
  ASSERT_EQ(next(dialer).value().kind, Kind::up);
  EXPECT_TRUE(delivers(dialer));
  EXPECT_GT(dialer.tcp().value().bytes_received, 0U);

  router_.close();
  EXPECT_EQ(next(dialer).value().kind, Kind::closed);
  EXPECT_TRUE(reaches(dialer, Kind::refused));
  EXPECT_FALSE(dialer.tcp().has_value());
  listen(endpoint);
  ASSERT_TRUE(reaches(dialer, Kind::up));
  EXPECT_TRUE(delivers(dialer));
}

TEST_F(DialerTest, WaitsLongWhileTheConnectionIsNotNeeded) {
  const std::string endpoint = listen();
  Dialer dialer = dial({.endpoint = endpoint, .unneeded_pause = 1h});
  dialer.set_needed(false);
  ASSERT_EQ(next(dialer).value().kind, Kind::up);
  router_.close();
  EXPECT_EQ(next(dialer).value().kind, Kind::closed);
  listen(endpoint);
  EXPECT_FALSE(next(dialer, 200ms));
  dialer.set_needed(true);
  EXPECT_EQ(next(dialer).value().kind, Kind::up);
}

TEST_F(DialerTest, DialsAgainAfterAnAnswerThatIsNotZeroMq) {
  std::optional<test::PlainServer> proxy(std::in_place, test::kServiceUnavailable);
  const std::string endpoint = proxy->endpoint();
  Dialer dialer = dial(with_keys(endpoint));
  EXPECT_EQ(next(dialer).value().kind, Kind::not_zeromq);
  proxy.reset();
  listen(endpoint, true);
  ASSERT_TRUE(reaches(dialer, Kind::up));
  EXPECT_TRUE(delivers(dialer));
}

TEST_F(DialerTest, TellsASlowHandshakeFromAWrongKey) {
  const test::PlainServer silent(std::nullopt);
  DialerSettings settings = with_keys(silent.endpoint());
  settings.handshake_timeout = 100ms;
  Dialer slow = dial(settings);
  EXPECT_EQ(next(slow).value().kind, Kind::handshake_slow);

  settings = with_keys(listen("tcp://127.0.0.1:0", true));
  settings.server_key = draw_key_pair().public_key;
  Dialer mistaken = dial(settings);
  EXPECT_EQ(next(mistaken).value().kind, Kind::handshake_closed);
}

TEST_F(DialerTest, DialsAgainAfterItsKeyWasRefused) {
  auto authenticator = Authenticator::open(context_);
  Dialer dialer = dial(with_keys(listen("tcp://127.0.0.1:0", true)));
  for (const bool is_known : {false, true}) {
    EXPECT_TRUE(test::eventually([&] {
      authenticator->answer([&](auto...) { return is_known; });
      const auto event = dialer.next_event();
      return event && event->kind == (is_known ? Kind::up : Kind::key_refused);
    }));
  }
}

TEST_F(DialerTest, KeepsAConnectionWhoseReaderIsPausedAndDropsItsQueueAtTheEnd) {
  Dialer dialer = dial({.endpoint = listen()});
  ASSERT_EQ(next(dialer).value().kind, Kind::up);
  const auto queued = std::make_shared<QueuedBytes>();
  for (int i = 0; i < 64; ++i) {
    ASSERT_EQ(dialer.send(std::string(1 << 20, 'x'), queued), Sent::yes);
  }
  EXPECT_FALSE(next(dialer, 7s).has_value());  // window probes are 3.2 s apart by then
  EXPECT_TRUE(dialer.tcp().value().window_closed);
  EXPECT_GT(queued->bytes(), 0U);

  router_.close();
  EXPECT_TRUE(reaches(dialer, Kind::refused));
  EXPECT_TRUE(test::eventually([&] { return queued->bytes() == 0; }));
}

TEST_F(DialerTest, ReachesLocalhostAndIpv6) {
  const std::string port = std::to_string(parse_endpoint(listen())->port);
  Dialer named = dial({.endpoint = "tcp://localhost:" + port, .loopback_only = true});
  EXPECT_TRUE(reaches(named, Kind::up));
  if (!is_local({"::1", 0})) GTEST_SKIP() << "this machine has no IPv6";
  Dialer numeric = dial({.endpoint = listen("tcp://[::1]:0"), .loopback_only = true});
  EXPECT_EQ(next(numeric).value().kind, Kind::up);
}

TEST_F(DialerTest, TriesEveryAddressOfANameAndLooksItUpAgain) {
  const auto port = std::make_shared<std::atomic<std::uint16_t>>(parse_endpoint(listen())->port);
  Dialer dialer = dial({.endpoint = "tcp://node.test:1", .resolver = [port](const Address&) {
                          return Found({{"127.0.0.2", *port}, {"127.0.0.1", *port}});
                        }});
  ASSERT_TRUE(reaches(dialer, Kind::up));
  *port = parse_endpoint(listen())->port;
  ASSERT_TRUE(reaches(dialer, Kind::up));
  EXPECT_TRUE(delivers(dialer));
}

TEST_F(DialerTest, AHungLookupStallsNeitherReconnectingNorOthersNorClosing) {
  const std::string endpoint = listen();
  std::promise<void> end_of_test;
  const auto calls = std::make_shared<std::atomic<int>>(0);
  const auto answers_once = [calls, endpoint,
                             end = end_of_test.get_future().share()](const Address&) {
    if (++*calls > 1) end.wait();
    return Found({*parse_endpoint(endpoint)});
  };
  Dialer known = dial({.endpoint = "tcp://node.test:1", .resolver = answers_once});
  ASSERT_TRUE(reaches(known, Kind::up));
  Dialer hung = dial({.endpoint = "tcp://other.test:1", .resolver = answers_once});
  EXPECT_EQ(next(hung).value().kind, Kind::resolving);

  router_.close();
  for (int round = 0; round < 3; ++round) ASSERT_TRUE(reaches(known, Kind::refused));
  listen(endpoint);
  EXPECT_TRUE(reaches(known, Kind::up));
  EXPECT_EQ(*calls, 3) << "a dialer has one lookup at a time";
}

TEST_F(DialerTest, SaysWhyANameLeadsNowhere) {
  Dialer unknown = dial({.endpoint = "tcp://node.test:1", .resolver = [](const Address&) {
                           return Found(Error{ErrorCode::io, "cannot resolve node.test"});
                         }});
  ASSERT_TRUE(reaches(unknown, Kind::unresolved));

  Dialer remote =
      dial({.endpoint = "tcp://node.test:1", .loopback_only = true, .resolver = [](const Address&) {
              return Found({{"0.0.0.0", 1}});
            }});
  DialEvent event = next(remote).value();
  if (event.kind == Kind::resolving) event = next(remote).value();
  EXPECT_EQ(event.kind, Kind::unresolved);
  EXPECT_THAT(event.detail, HasSubstr("no keys are configured"));
}

TEST_F(DialerTest, RefusesBadSettingsAtOnce) {
  for (const DialerSettings& settings :
       {DialerSettings{.endpoint = "tcp://127.0.0.010:1"},
        {.endpoint = "tcp://0.0.0.0:1", .loopback_only = true},
        {.endpoint = "tcp://127.0.0.1:1", .keys = node_keys_, .server_key = "short"}}) {
    const auto dialer = Dialer::open(context_, settings);
    ASSERT_FALSE(dialer.ok()) << settings.endpoint;
    EXPECT_EQ(dialer.error().code, ErrorCode::configuration);
  }
}

}  // namespace
}  // namespace paxledger::net
