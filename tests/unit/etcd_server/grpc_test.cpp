#include "base/bytes.hpp"
#include "unit/etcd_server/rig.hpp"

namespace paxledger::etcd {
namespace {

using namespace std::string_literals;
using testing::HasSubstr;

TEST(EtcdGrpc, AnswersWithMessageAndTrailersOrWithTheStatusAlone) {
  Rig rig;
  GrpcClient client(rig);
  GrpcClient::Stream& good = client.call(Method::range, RangeRequest{.key = "a", .limit = 1});
  EXPECT_EQ(to_hex(good.body), "000000000812060a01612a0176");
  EXPECT_EQ(good.status(), "0 ");
  EXPECT_EQ(rig.service.request_bytes, 5U);
  GrpcClient::Stream& bad = client.call(Method::range, RangeRequest{.limit = -1});
  EXPECT_EQ(bad.status(), "11 100%25 wrong%0a");
  EXPECT_EQ(bad.headers[":status"], "200");
  EXPECT_EQ(rig.pool.usage().calls + rig.pool.usage().request_bytes, 0U);
  EXPECT_EQ(rig.pool.usage().unread_bytes, 0U);
}

TEST(EtcdGrpc, RefusesWhatItDoesNotServe) {
  Rig rig;
  GrpcClient client(rig);
  const auto status = [&](std::string_view path, std::string_view body, bool is_last = true) {
    client.start(path, body, is_last);
    return client.stream().status();
  };
  EXPECT_THAT(status("/etcdserverpb.Maintenance/Downgrade", ""), HasSubstr("`paxledger status`"));
  EXPECT_EQ(status("/etcdserverpb.KV/X", ""), "12 unknown method X for service etcdserverpb.KV");
  EXPECT_EQ(status("/a/b", ""), "12 unknown service a");
  const std::string_view put = grpc_path(Method::put);
  EXPECT_THAT(status(put, "\1\0\0\0\0"s), HasSubstr("12 grpc: compressed"));
  EXPECT_EQ(status(put, "\0\0\0\0\2x"s), "13 unexpected EOF");
  EXPECT_THAT(status(put, ""), HasSubstr("no request message"));
  // By its length alone, and the client is told to stop.
  EXPECT_EQ(status(put, big_endian(2097163, 5), false),
            "8 grpc: received message larger than max (2097163 vs. 2097152)");
  EXPECT_TRUE(client.stream().is_reset);
  EXPECT_TRUE(rig.service.held.empty());
}

TEST(EtcdGrpc, EndsACallAtItsDeadline) {
  Rig rig;
  GrpcClient client(rig);
  client.start(Method::put, PutRequest{}, {{"grpc-timeout", "99999999H"}, {"hasleader", "true"}});
  client.start(Method::put, PutRequest{}, {{"grpc-timeout", "5m"}});
  rig.run_until([&] { return !rig.service.held.at(1)->is_open(); });
  rig.service.held[1]->send(PutResponse{});
  EXPECT_EQ(client.stream().status(), "4 context deadline exceeded");
  EXPECT_EQ(client.stream().body, "");
  EXPECT_TRUE(rig.service.held[0]->is_open());
  EXPECT_TRUE(rig.service.held[0]->requires_leader());
  EXPECT_EQ(rig.service.held[0]->authority(), "localhost");
  EXPECT_EQ(client.call(Method::put, PutRequest{}, {{"grpc-timeout", "5"}}).status(),
            "3 malformed grpc-timeout");
}

TEST(EtcdGrpc, APausedStreamGetsNoRequestsAndNoWindow) {
  Rig rig;
  rig.service.pauses = true;
  GrpcClient client(rig);
  client.write(GrpcClient::frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, ""));
  const std::string large = framed(WatchRequest{WatchCreateRequest{std::string(200'000, 'k')}});
  client.start(grpc_path(Method::watch), framed(WatchRequest{}) + large, false);
  EXPECT_EQ(client.stream().credit, 0U);
  EXPECT_EQ(rig.service.events, "r");
  rig.service.pauses = false;
  rig.service.stream->pause_requests(false);
  EXPECT_GT(client.stream().credit, 200'000U);
  client.write(client.data(""));
  EXPECT_EQ(rig.service.events, "rre");
  rig.service.stream->finish({Code::unavailable, "no leader"});
  EXPECT_EQ(rig.service.events, "rre");
  EXPECT_EQ(client.stream().status(), "14 no leader");
  EXPECT_EQ(rig.service.events, "rrec");
}

TEST(EtcdGrpc, RangeStreamHasOneRequest) {
  Rig rig;
  GrpcClient client(rig);
  client.start(grpc_path(Method::range_stream), framed(RangeRequest{}) + framed(RangeRequest{}));
  client.write(client.reset());
  EXPECT_EQ(rig.service.events, "rec");
}

TEST(EtcdGrpc, ALongReplyDoesNotDelayAShortOne) {
  Rig rig;
  GrpcClient client(rig);
  client.start(Method::range, RangeRequest{.limit = 4'000'000});
  client.start(Method::range, RangeRequest{.key = "short"});
  EXPECT_LT(client.read().find("short"), 1'000'000U);
}

TEST(EtcdGrpc, DrainEndsWatchesAndWaitsForOtherCalls) {
  Rig rig;
  GrpcClient client(rig);
  client.start(Method::watch, WatchRequest{});
  client.start(Method::put, PutRequest{});
  bool is_drained = false;
  rig.pool.drain(std::chrono::hours(1), [&] { is_drained = true; });
  EXPECT_EQ(client.stream(1).status(), "14 etcdserver: server stopped");
  EXPECT_TRUE(client.has_goaway);
  EXPECT_FALSE(is_drained);
  rig.service.held.at(0)->send(PutResponse{});
  rig.service.held[0]->finish();
  EXPECT_EQ(client.stream().status(), "0 ");
  EXPECT_TRUE(client.has_ended());
  rig.pool.drain(Duration::zero(), [&] { is_drained = true; });
  rig.run_until([&] { return is_drained; });
}

TEST(EtcdGrpc, NoCallRunsThatAQueuedGoawayCallsUnprocessed) {
  Rig rig;
  GrpcClient client(rig);
  client.start(Method::range, RangeRequest{.limit = 4'000'000});  // fills the socket
  rig.pool.drain(std::chrono::hours(1), [] {});
  client.start(Method::put, PutRequest{});
  EXPECT_EQ(client.stream(1).status(), "0 ");
  EXPECT_TRUE(client.has_goaway);
  EXPECT_TRUE(rig.service.held.empty());
  EXPECT_TRUE(client.has_ended());
}

TEST(EtcdGrpc, AWriteThatOutlastsTheDrainHasAnUnknownOutcome) {
  Rig rig;
  GrpcClient client(rig);
  client.start(Method::put, PutRequest{});
  rig.pool.drain(Duration::zero(), [] {});
  rig.run_until([&] { return !rig.service.held.at(0)->is_open(); });
  EXPECT_EQ(client.stream().status(), "14 etcdserver: request timed out");
}

}  // namespace
}  // namespace paxledger::etcd
