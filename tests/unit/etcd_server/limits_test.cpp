#include "servers/etcd/server/server.hpp"
#include "unit/etcd_server/rig.hpp"

namespace paxledger::etcd {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kTooMany = "8 etcdserver: too many requests";

bool is_served(GrpcClient& client) {
  return client.call(Method::range, RangeRequest{}).status() == "0 ";
}

TEST(EtcdLimits, CancelledCallsCountUntilTheServiceDropsThem) {
  Rig rig({.calls_per_connection = 30, .calls = 40, .reserved_calls = 2});
  GrpcClient first(rig);
  GrpcClient second(rig);
  for (GrpcClient* client : {&first, &second}) {
    for (int i = 0; i < 50; ++i) {
      client->start(Method::put, PutRequest{});
      client->write(client->reset());
    }
    EXPECT_EQ(rig.service.held.size(), client == &first ? 30U : 40U);
    EXPECT_EQ(client->call(Method::range, RangeRequest{}).status(), kTooMany);
  }
  GrpcClient other(rig);
  EXPECT_TRUE(is_served(other));
  rig.service.held.clear();
  EXPECT_TRUE(is_served(first));
}

TEST(EtcdLimits, AClientMayCancelAStreamPerKeepAliveForever) {
  Rig rig;
  GrpcClient client(rig);
  std::string frames;
  for (int i = 0; i < 5000; ++i) {
    frames += client.head(grpc_path(Method::lease_keep_alive));
    frames += client.data(framed(LeaseKeepAliveRequest{1}), false) + client.reset();
  }
  client.write(frames);
  EXPECT_TRUE(is_served(client));
  EXPECT_FALSE(client.has_goaway);
  EXPECT_EQ(std::ranges::count(rig.service.events, 'c'), 5000);
}

TEST(EtcdLimits, StreamsAndHeadersAreBounded) {
  Rig rig({.streams_per_connection = 3, .header_bytes = 400});
  GrpcClient client(rig);
  const std::string value(120, 'x');
  EXPECT_THAT(client.call(Method::put, PutRequest{}, {{"x", value}, {"y", value}}).status(),
              testing::HasSubstr("8 paxledger: the headers have more than 400"));
  for (int i = 0; i < 4; ++i) client.start(Method::put, PutRequest{});
  EXPECT_TRUE(client.stream().is_reset);
  EXPECT_EQ(rig.service.held.size(), 3U);
}

TEST(EtcdLimits, LastingStreamsAreRefusedBeforeTheyStopOtherCalls) {
  Rig rig(
      {.streams_per_connection = 4, .calls_per_connection = 8, .lasting_calls_per_connection = 20});
  GrpcClient client(rig);
  for (int i = 0; i < 20; ++i) client.start(Method::watch, WatchRequest{});
  EXPECT_EQ(client.call(Method::watch, WatchRequest{}).status(), kTooMany);
  for (int i = 0; i < 20; ++i) client.start(Method::lease_keep_alive, LeaseKeepAliveRequest{1});
  EXPECT_EQ(client.call(Method::lease_keep_alive, LeaseKeepAliveRequest{1}).status(), kTooMany);
  EXPECT_EQ(rig.service.events, std::string(40, 'r'));
  EXPECT_TRUE(is_served(client));
}

TEST(EtcdLimits, RequestsCountFromTheirFirstByteUntilTheyAreDropped) {
  Rig rig({.request_bytes_per_connection = 150'000, .request_bytes = 200'000});
  const PutRequest large{.value = std::string(100'000, 'v')};
  GrpcClient first(rig);
  first.start(grpc_path(Method::put), framed(large).substr(0, 90'000), false);
  EXPECT_EQ(first.call(Method::put, large).status(), kTooMany);
  GrpcClient second(rig);
  second.start(Method::put, large);
  GrpcClient third(rig);
  EXPECT_EQ(third.call(Method::put, large).status(), kTooMany);
  third.start(Method::put, PutRequest{.value = std::string(20'000, 'v')});
  EXPECT_EQ(rig.service.held.size(), 2U);
  rig.service.held.clear();
  // 2,000 bytes on the wire are far more in memory.
  EXPECT_EQ(third.call(Method::txn, TxnRequest{std::vector<Compare>(1000)}).status(), kTooMany);
}

TEST(EtcdLimits, AStreamThatIsNotReadHasNoRoomUntilItIs) {
  Rig rig;
  GrpcClient client(rig, 0);
  client.start(Method::watch, WatchRequest{});
  int count = 0;
  for (; rig.service.stream->has_room(); ++count) {
    rig.service.stream->send(WatchResponse{.cancel_reason = std::string(100'000, 'x')});
  }
  EXPECT_EQ(count, 3);
  client.write(client.data(framed(WatchRequest{}), false));
  EXPECT_EQ(rig.service.events, "r");
  client.write(GrpcClient::frame(NGHTTP2_WINDOW_UPDATE, 0, 1, big_endian(1 << 20, 4)));
  EXPECT_GT(client.stream().body.size(), 300'000U);
  EXPECT_EQ(rig.service.events, "rro");
}

TEST(EtcdLimits, CallsWaitWhileTheirConnectionIsNotRead) {
  Rig rig({.unread_bytes_per_connection = 1'000'000});
  GrpcClient client(rig, 0);
  for (int i = 0; i < 20; ++i) client.start(Method::range, RangeRequest{.limit = 300'000});
  EXPECT_EQ(rig.service.ranges, 4);
  client.write(
      GrpcClient::frame(NGHTTP2_SETTINGS, 0, 0, big_endian(4, 2) + big_endian(1 << 20, 4)));
  EXPECT_EQ(client.stream().status(), "0 ");
  EXPECT_EQ(rig.service.ranges, 20);
}

TEST(EtcdLimits, OneLongReplyHoldsBackNoOtherCall) {
  Rig rig;
  GrpcClient client(rig, 1000);
  client.start(Method::watch, WatchRequest{});
  client.start(Method::range, RangeRequest{.limit = 20'000'000});
  EXPECT_TRUE(is_served(client));
  EXPECT_TRUE(rig.service.stream->has_room());
}

TEST(EtcdLimits, LeasesAreRenewedWhileOtherCallsWait) {
  Rig rig({.unread_bytes_per_connection = 100'000});
  GrpcClient client(rig, 1000);
  client.start(Method::range, RangeRequest{.limit = 200'000});
  EXPECT_FALSE(is_served(client));
  EXPECT_NE(client.call(Method::lease_keep_alive, LeaseKeepAliveRequest{1}).body, "");
}

TEST(EtcdLimits, PipelinedRequestsThatAreNotReadAreNotTaken) {
  Rig rig;
  RawClient client(rig);
  int count = 0;
  while (count < 100'000 && client.write(post("/v3/kv/range", R"({"limit":100000})"))) ++count;
  EXPECT_LT(rig.service.ranges, 100);
  client.read();
  EXPECT_EQ(rig.service.ranges, count);
}

TEST(EtcdLimits, ThoseWhoNeverReadMakeWayForALargeReply) {
  Rig rig({.unread_bytes = 4'000'000});
  GrpcClient slow(rig, 0);
  slow.start(Method::range, RangeRequest{.limit = 40'000});
  std::vector<std::unique_ptr<GrpcClient>> deaf;
  for (int i = 0; i < 10; ++i) {
    deaf.push_back(std::make_unique<GrpcClient>(rig, 0));
    deaf.back()->start(Method::range, RangeRequest{.limit = 900'000});
    EXPECT_LE(rig.pool.usage().unread_bytes, 4'000'000U);
  }
  GrpcClient reader(rig);
  EXPECT_GT(reader.call(Method::range, RangeRequest{.limit = 1'900'000}).body.size(), 1'900'000U);
  EXPECT_TRUE(deaf[0]->has_ended());
  EXPECT_FALSE(slow.has_ended());
  EXPECT_THAT(reader.call(Method::range, RangeRequest{.limit = 2'100'000}).status(),
              testing::HasSubstr("8 grpc: trying to send message larger than max"));
}

TEST(EtcdLimits, ANewConnectionReplacesAnIdleOneButNoBusyOne) {
  Rig rig({.connections = 3});
  GrpcClient watching(rig);
  watching.start(Method::watch, WatchRequest{});
  GrpcClient idle(rig);
  RawClient silent(rig);
  GrpcClient fourth(rig);
  fourth.start(Method::watch, WatchRequest{});
  EXPECT_TRUE(silent.has_ended());
  EXPECT_TRUE(is_served(idle));
  GrpcClient fifth(rig);
  fifth.start(Method::watch, WatchRequest{});
  EXPECT_TRUE(idle.has_ended());
  EXPECT_TRUE(RawClient(rig).has_ended());
  EXPECT_TRUE(is_served(watching));
}

TEST(EtcdLimits, TimeEndsWhatStallsButNoIdleWatch) {
  Rig rig({.handshake_time = 200ms, .request_time = 20ms, .idle_time = 200ms});
  GrpcClient watching(rig);
  watching.start(Method::watch, WatchRequest{});
  GrpcClient idle(rig);
  RawClient slow_head(rig);
  slow_head.write("POST /v3/kv/put HT");
  watching.start(grpc_path(Method::watch), framed(WatchRequest{}).substr(0, 3), false);
  rig.run_until([&] { return idle.has_ended() && slow_head.has_ended(); });
  rig.run_until([&] { return watching.stream().is_reset; });
  EXPECT_EQ(watching.stream().status(), "4 paxledger: the request was not sent in time");
  EXPECT_EQ(watching.stream(1).status(), " ");
  EXPECT_TRUE(is_served(watching));
}

TEST(EtcdServer, RefusesUnsafeOrUnusableOptions) {
  Rig rig;
  const auto listen = [&](ServerOptions options) {
    options.local_users.is_all = true;  // qemu cannot tell users
    return Server::listen(rig.loop, rig.service, std::move(options));
  };
  const auto error = [&](const ServerOptions& options) {
    const auto server = listen(options);
    return server ? "" : server.error().message;
  };
  using testing::HasSubstr;
  const std::vector local{Listener{{"127.0.0.1", 0}}};
  EXPECT_THAT(error({{Listener{{"0.0.0.0", 0}}}}), HasSubstr("without client certificates"));
  EXPECT_THAT(error({local, false, {.client_cert_auth = true}}),
              HasSubstr("needs --trusted-ca-file"));
  EXPECT_THAT(error({local, false, {"/no/cert", "/no/key"}}), HasSubstr("/no/cert: No such file"));
  const auto first = listen({local});
  EXPECT_THAT(error({{Listener{{"127.0.0.1", (*first)->port()}}}}),
              HasSubstr("Address already in use"));
}

}  // namespace
}  // namespace paxledger::etcd
