#include "etcd/api/codec.hpp"

#include <gmock/gmock.h>

#include "base/bytes.hpp"
#include "etcd/api/methods.hpp"

namespace paxledger::etcd {
namespace {

using namespace std::string_literals;
using testing::HasSubstr;

// The request as JSON, or the error.
std::string through(decltype(decode_json) decode, Method method, std::string_view input) {
  Request request = empty_request(method);
  const Status status = decode(input, request).status;
  if (!status.ok()) return std::to_string(static_cast<int>(status.code)) + ' ' + status.message;
  std::string json;
  append_json(json, request);
  return json;
}
std::string from_json(Method method, std::string_view text) {
  return through(decode_json, method, text);
}
std::string from_protobuf(Method method, std::string_view bytes) {
  return through(decode_protobuf, method, bytes);
}

std::string hex_of(const Response& response) {
  std::string bytes;
  append_protobuf(bytes, response);
  EXPECT_EQ(bytes.size(), protobuf_size(response));
  return to_hex(bytes);
}

TEST(EtcdProtobuf, EncodesVectors) {
  EXPECT_EQ(hex_of(PutResponse{.header = {.revision = 300}}), "0a0318ac02");
  EXPECT_EQ(hex_of(WatchResponse{.watch_id = -1}), "0a0010ffffffffffffffffff01");
  EXPECT_EQ(hex_of(LeaseTimeToLiveResponse{.keys = {"", "k"}}), "0a002a002a016b");
  // Empty messages are there, but for the header of a part of a RangeStream.
  EXPECT_EQ(hex_of(TxnResponse{.responses = {{TxnResponse{}}}}), "0a001a0422020a00");
  EXPECT_EQ(hex_of(RangeStreamResponse{{.kvs = {{.key = "a"}}}}), "0a0512030a0161");
  const Event event{Event::EventType::delete_, {.key = "a", .mod_revision = 4}, KeyValue{}};
  EXPECT_EQ(hex_of(WatchResponse{.events = {EncodedEvent(event)}}),
            "0a005a0b080112050a016118041a00");
  EXPECT_EQ(EncodedEvent(event).bytes().size(), 11U);
}

TEST(EtcdProtobuf, DecodesAsTheStandardSays) {
  // The last value wins. Unknown fields, and known ones of another wire type, are skipped.
  EXPECT_EQ(from_protobuf(Method::range, "\x0a\x01x\x0a\x01k\x78\x05\x08\x01\x28\x09"),
            R"({"key":"aw==","sort_order":9})");
  // Packed or not; a message that occurs twice is merged.
  EXPECT_EQ(from_protobuf(Method::watch, "\x0a\x04\x2a\x02\x00\x01\x0a\x02\x28\x07"s),
            R"({"create_request":{"filters":["NOPUT","NODELETE",7]}})");
  EXPECT_EQ(from_protobuf(Method::watch, "\x0a\x00\x1a\x00"s), R"({"progress_request":{}})");
  EXPECT_EQ(from_protobuf(Method::txn, "\x0a\x04\x82\x04\x01z"),
            R"({"compare":[{"range_end":"eg=="}]})");
}

TEST(EtcdProtobuf, RefusesBrokenBytes) {
  for (const std::string& bytes : {"\x0a\x05k"s, "\x18\x80"s, "\x00\x00"s, "\x0f"s}) {
    EXPECT_THAT(from_protobuf(Method::range, bytes), HasSubstr("13 grpc: error unmarshalling"));
  }
  const std::string cut_packed_number = "\x0a\x03\x2a\x01\x80";
  EXPECT_THAT(from_protobuf(Method::watch, cut_packed_number), HasSubstr("13 grpc: error"));
  EXPECT_THAT(from_protobuf(Method::authenticate, "\x0a\x01\xff"), HasSubstr("invalid UTF-8"));
}

TEST(EtcdCodecs, BoundDepthAndElements) {
  const auto verdicts = [](const TxnRequest& txn) {
    std::string bytes;
    std::string json;
    append_protobuf(bytes, txn);
    append_json(json, txn);
    EXPECT_EQ(from_protobuf(Method::txn, bytes), from_json(Method::txn, json));
    return from_json(Method::txn, json) == json ? "same" : from_json(Method::txn, json);
  };
  const std::string refused = "3 etcdserver: too many operations in txn request";
  TxnRequest deep;
  for (int level = 0; level < 128; ++level) deep = TxnRequest{.success = {{deep}}};
  EXPECT_EQ(verdicts(deep), "same");
  EXPECT_EQ(verdicts({.success = {{deep}}}), refused);
  EXPECT_EQ(verdicts({.compare = std::vector<Compare>(kElementsMax)}), "same");
  EXPECT_EQ(verdicts({.compare = std::vector<Compare>(kElementsMax + 1)}), refused);
  EXPECT_EQ(from_json(Method::txn, R"({"unknown":)" + std::string(1'000'000, '[')), refused);
}

TEST(EtcdJson, TakesEverySpelling) {
  EXPECT_EQ(from_json(Method::range, R"({"key":"YQ","rangeEnd":"_-8=","revision":2,"limit":"1",
                "sort_order":1,"sortTarget":"MOD","x":[{}],"count_only":null,"keysOnly":true})"),
            R"({"key":"YQ==","range_end":"/+8=","limit":"1","revision":"2",)"
            R"("sort_order":"ASCEND","sort_target":"MOD","keys_only":true})");
  EXPECT_EQ(from_json(Method::lease_grant, R"({"TTL":3.0e1 ,"ID":-9007199254740993})"),
            R"({"TTL":"30","ID":"-9007199254740993"})");
  EXPECT_EQ(from_json(Method::alarm, R"({"memberID":18446744073709551615})"),
            R"({"memberID":"18446744073709551615"})");
  EXPECT_EQ(from_json(Method::range, " \n"), "{}");
}

TEST(EtcdJson, SaysWhatIsWrongAndWhere) {
  EXPECT_EQ(from_json(Method::range, R"({"key":"!"})"),
            R"(3 proto: (line 1:8): invalid value for bytes field key: "!")");
  EXPECT_EQ(from_json(Method::range, "{\"revision\":1,\n \"limit\": 1.5}"),
            "3 proto: (line 2:11): invalid value for int64 field limit: 1.5");
  for (const char* text :
       {R"({"key":"Y"})", R"({"key":"YQ="})", R"({"key":"Y=Q="})", R"({"key":1})", "[]", "{} x",
        R"({"limit":9223372036854775808})", R"({"limit":"nan"})", R"({"limit":true})", "{",
        R"({"keys_only":1})", R"({"sort_order":"UP"})", R"({"range_end":"","rangeEnd":""})"}) {
    EXPECT_THAT(from_json(Method::range, text), testing::StartsWith("3 proto: ")) << text;
  }
  EXPECT_THAT(from_json(Method::watch, R"({"cancel_request":{},"progress_request":{}})"),
              HasSubstr("oneof"));
}

TEST(EtcdJson, LeavesOutDefaultsAndEscapesText) {
  std::string json;
  append_json(json, WatchResponse{.cancel_reason = "\"\n\xff",
                                  .events = {EncodedEvent({.kv = {.key = "a"}})}});
  EXPECT_EQ(json, R"({"header":{},"cancel_reason":"\"\n�","events":[{"kv":{"key":"YQ=="}}]})");
}

TEST(EtcdApi, DescribesItsTables) {
  const std::string text = describe_api();
  for (const char* line :
       {"rpc /etcdserverpb.KV/Range etcdserverpb.RangeRequest etcdserverpb.RangeResponse\n",
        "etcdserverpb.RangeResponse 2 kvs mvccpb.KeyValue repeated\n",
        "etcdserverpb.RequestOp 4 request_txn etcdserverpb.TxnRequest\n",
        "etcdserverpb.Member 3 peerURLs string repeated\n", "mvccpb.Event 1 type enum\n"}) {
    EXPECT_THAT(text, HasSubstr(line));
  }
}

}  // namespace
}  // namespace paxledger::etcd
