// What the tools read from an etcd: its stored records, and its responses.
#include <gtest/gtest.h>

#include "base/bytes.hpp"
#include "etcd/api/protobuf_decoder.hpp"
#include "etcd/api/protobuf_encoder.hpp"
#include "etcd/store/settings.hpp"

namespace paxledger::etcd {
namespace {

using namespace std::string_literals;

// A later etcd may add such fields. The last two have the numbers of known fields.
std::string fixed_width_fields() {
  return "\x79"s + "8 bytes." + "\x7d" + "four" + "\x09" + "8 bytes." + "\x15" + "four";
}

Settings settings_with_a_user() {
  Settings settings;
  settings.revision = 300;
  settings.users["u"] = {.password_hash = "h", .roles = {"r"}};
  return settings;
}

TEST(EtcdRecords, KeepTheirStoredBytes) {
  EXPECT_EQ(to_hex(settings_with_a_user().encode()), "08ac021a0b0a01751201681a01722200");
}

TEST(EtcdRecords, SkipFieldsOfFixedWidth) {
  const Settings known = settings_with_a_user();
  const auto parsed = Settings::parse(known.encode() + fixed_width_fields());
  ASSERT_TRUE(parsed);
  EXPECT_EQ(parsed->encode(), known.encode());

  Settings added;
  const std::string user = Settings::record_of("u", known.users.at("u"));
  ASSERT_TRUE(added.add_user(user + fixed_width_fields()));
  EXPECT_EQ(Settings::record_of("u", added.users.at("u")), user);
}

TEST(EtcdRecords, AreRefusedIfAFieldIsMalformed) {
  for (const std::string& end : {"\x79short"s, "\x7dno"s, "\x7b"s, "\0\0"s}) {
    EXPECT_FALSE(Settings::parse(settings_with_a_user().encode() + end)) << to_hex(end);
  }
}

TEST(EtcdResponses, SkipFieldsOfFixedWidth) {
  const std::string known = encode_message(RangeResponse{.kvs = {{.key = "k"}}, .count = 1});
  RangeResponse response;
  ASSERT_TRUE(decode_response(fixed_width_fields() + known + fixed_width_fields(), response));
  EXPECT_EQ(encode_message(response), known);
}

TEST(EtcdResponses, HaveABoundOnDepthButNoneOnKeys) {
  RangeResponse range;
  const RangeResponse many{.kvs = std::vector<KeyValue>(20'000)};
  EXPECT_TRUE(decode_response(encode_message(many), range));
  EXPECT_EQ(range.kvs.size(), 20'000U);

  TxnResponse deep;
  for (int level = 0; level < 8; ++level) deep = TxnResponse{.responses = {{deep}}};
  TxnResponse decoded;
  EXPECT_FALSE(decode_response(encode_message(deep), decoded));
}

}  // namespace
}  // namespace paxledger::etcd
