#include "unit/etcd_server/rig.hpp"

namespace paxledger::etcd {
namespace {

using testing::AllOf;
using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;

auto is_answer(int status, const std::string& body) {
  return AllOf(StartsWith("HTTP/1.1 " + std::to_string(status)), EndsWith("\r\n\r\n" + body));
}

TEST(EtcdGateway, ServesPagesAndErrorsOnOneConnection) {
  Rig rig;
  RawClient client(rig);
  const auto get = [&](const std::string& path) {
    return client.ask("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n");
  };
  EXPECT_THAT(get("/version"), HasSubstr(R"("etcdserver":"3.7.0")"));
  EXPECT_THAT(get("/health?a=b"), is_answer(503, "/health?a=b"));
  EXPECT_THAT(get("/livez"), is_answer(200, "ok\n"));
  EXPECT_THAT(client.ask("HEAD /livez HTTP/1.1\r\n\r\n"), is_answer(200, ""));
  EXPECT_THAT(get("/v3/kv/put"), is_answer(501, R"({"code":12,"message":"Method Not Allowed",)"
                                                R"("error":"Method Not Allowed"})"));
  EXPECT_THAT(client.ask(post("/v3/cluster/member/add", "{}")),
              HasSubstr("`paxledger member add`"));
  EXPECT_THAT(client.ask(post("/v3/kv/range", R"({"limit":-1})")),
              is_answer(400, R"({"code":11,"message":"100% wrong\n","error":"100% wrong\n"})"));
  EXPECT_THAT(client.ask(post("/v3beta/kv/range", R"({"key":"YQ=="})",
                              "Connection: Upgrade\r\nUpgrade: h2c\r\n")),
              is_answer(200, R"({"kvs":[{"key":"YQ=="}]})"));
  EXPECT_EQ(rig.service.request_bytes, 3U);
}

TEST(EtcdGateway, AnswersPipelinedRequestsInOrderHoweverTheyAreCut) {
  Rig rig;
  RawClient client(rig);
  for (const char byte : post("/v3/kv/put", "{}")) client.write({&byte, 1});
  EXPECT_EQ(client.ask(post("/v3/kv/range", "") + "GET /livez HTTP/1.0\r\n\r\n"), "");
  rig.service.held.at(0)->send(PutResponse{});
  rig.service.held[0]->finish();
  EXPECT_THAT(client.read(), testing::ContainsRegex("header.*kvs.*Connection: close.*ok"));
  EXPECT_TRUE(client.has_ended());
}

TEST(EtcdGateway, StreamsOneChunkPerMessageBeyondTheEndOfTheRequest) {
  Rig rig;
  RawClient client(rig);
  EXPECT_EQ(client.ask("POST /v3/lease/keepalive HTTP/1.1\r\nExpect: 100-Continue\r\n"
                       "Grpc-Metadata-Hasleader: true\r\nTransfer-Encoding: chunked\r\n\r\n"),
            "HTTP/1.1 100 Continue\r\n\r\n");
  EXPECT_TRUE(rig.service.stream->requires_leader());
  EXPECT_THAT(client.ask("17\r\n{\"ID\":1}{\"ID\":2}\n{\"\\\"}\"\r\n"),
              is_answer(200,
                        "22\r\n{\"result\":{\"header\":{},\"ID\":\"1\"}}\n\r\n"
                        "22\r\n{\"result\":{\"header\":{},\"ID\":\"2\"}}\n\r\n"));
  EXPECT_THAT(client.ask("4\r\n:{}}\r\n0\r\n\r\n"), HasSubstr("result"));
  EXPECT_EQ(rig.service.events, "rrre");
  rig.service.stream->finish({Code::unavailable, "x"});
  EXPECT_EQ(client.read(),
            "43\r\n"
            R"({"error":{"code":14,"message":"x","grpc_code":14,"http_code":503}})"
            "\n\r\n0\r\n\r\n");
  EXPECT_THAT(client.ask(post("/v3/watch", "[")), StartsWith("HTTP/1.1 400"));
}

TEST(EtcdGateway, ServesJsonOverHttp2) {
  Rig rig;
  GrpcClient client(rig);
  client.start("/v3/kv/range", R"({"limit":1})", true, {{"content-type", "application/json"}});
  EXPECT_EQ(client.stream().body, R"({"kvs":[{"value":"dg=="}]})");
  EXPECT_EQ(client.stream().headers["content-type"], "application/json");
}

TEST(EtcdGateway, ClosesAWatchWhoseClientHasLeft) {
  Rig rig;
  RawClient(rig).write(post("/v3/watch", "{}"));
  rig.settle();
  EXPECT_EQ(rig.service.events, "rec");
}

TEST(EtcdGateway, RefusesWebPages) {
  Rig rig;
  RawClient client(rig);
  EXPECT_THAT(client.ask(post("/v3/kv/put", "{}", "Origin: null\r\n")), StartsWith("HTTP/1.1 403"));
  EXPECT_THAT(client.ask("POST /v3/kv/put HTTP/1.1\r\nHost: 127.0.0.1.example.org\r\n\r\n"),
              StartsWith("HTTP/1.1 403"));
  EXPECT_TRUE(rig.service.held.empty());
  EXPECT_THAT(client.ask("GET /livez HTTP/1.1\r\nHost: [::1]:1\r\n\r\n"), is_answer(200, "ok\n"));
}

TEST(EtcdGateway, RefusesMalformedAndOversizedRequestsAndCloses) {
  Rig rig({.message_bytes = 1000});
  const std::pair<std::string, const char*> cases[] = {
      {"\x16\x03\x01\x02\x01", "HTTP/1.1 400"},
      {post("/v3/kv/put", "{}", "Transfer-Encoding: chunked\r\n"), "HTTP/1.1 400"},
      {post("/v3/kv/put", "{}", "X: " + std::string(20'000, 'x') + "\r\n"), "HTTP/1.1 431"},
      {post("/v3/kv/put", std::string(500'000, ' ')), "HTTP/1.1 429"},
      {post("/v3/watch", std::string(500'000, '{')), "HTTP/1.1 429"}};
  for (const auto& [request, status] : cases) {
    RawClient client(rig);
    EXPECT_TRUE(client.write(request));
    EXPECT_THAT(client.read(), StartsWith(status));
    EXPECT_TRUE(client.has_ended());
  }
  EXPECT_THAT(
      RawClient(rig).ask(post("/v3/kv/put", R"({"key":")" + std::string(1400, 'A') + "\"}")),
      HasSubstr("larger than max (1053 vs. 1000)"));
  EXPECT_TRUE(rig.service.held.empty());
}

TEST(EtcdGateway, ADrainAnswersEachWriteThatHasBegunAndBeginsNoOther) {
  Rig rig;
  const std::string put = post("/v3/kv/put", "{}");
  RawClient busy(rig);
  busy.write(put + put);
  RawClient late(rig);
  late.ask(post("/v3/kv/range", "{}"));
  rig.pool.drain(std::chrono::milliseconds(20), [] {});
  EXPECT_EQ(late.ask(put), "");
  rig.run_until([&] { return !rig.service.held.at(0)->is_open(); });
  EXPECT_THAT(busy.read(), testing::HasSubstr("etcdserver: request timed out"));
  EXPECT_EQ(rig.service.held.size(), 1U);
}

}  // namespace
}  // namespace paxledger::etcd
